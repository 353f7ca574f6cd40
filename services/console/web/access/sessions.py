"""Sessions, stored in PostgreSQL so that replicas share them and sign-out is final.

Timestamps use real time, not the business clock: a rehearsal that stops the clock must not stop expiry.
"""

import hashlib
import secrets
from collections.abc import Callable
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from sqlalchemy import delete, insert, select, update
from sqlalchemy.dialects.postgresql import insert as upsert
from sqlalchemy.ext.asyncio import AsyncEngine

from services.console.schema import ATTEMPTS, SESSIONS, SIGN_INS
from services.console.web.access.rights import Caller, Identity
from shared.audit.entry import NO_TRUST, Entry
from shared.audit.trail import record
from shared.common.credentials import SIGN_IN, Actor, use_actor
from shared.config.console import SessionLimits

SIGN_IN_TIMEOUT: Final = timedelta(minutes=10)
"""How long a user may take at the identity provider."""
ATTEMPT_WINDOW: Final = timedelta(minutes=15)
"""The window in which sign-in attempts are counted."""
ACTIVITY_UPDATE_INTERVAL: Final = timedelta(minutes=1)
"""How often a session's last activity is written, to avoid a write per request."""

Now = Callable[[], datetime]


def real_now() -> datetime:
    """Return the current real time."""
    return datetime.now(UTC)


@dataclass(frozen=True, slots=True)
class Session:
    """A signed-in user's session."""

    id: str
    caller: Caller
    csrf: str


@dataclass(frozen=True, slots=True)
class PendingSignIn:
    """A sign-in that has not yet returned from the identity provider."""

    state: str
    nonce: str
    verifier: str
    next: str


class SessionStore:
    """Stores sessions, pending sign-ins, attempt counts and audit entries."""

    def __init__(self, engine: AsyncEngine, limits: SessionLimits, now: Now = real_now) -> None:
        self._engine = engine
        self._idle = timedelta(minutes=limits.idle_minutes)
        self._absolute = timedelta(hours=limits.absolute_hours)
        self._now = now

    async def open(self, caller: Caller) -> str:
        """Start a session and return its cookie value, which is always new to prevent session fixation."""
        cookie = secrets.token_urlsafe(32)
        now = self._now()
        async with self._engine.begin() as connection:
            await connection.execute(
                delete(SESSIONS).where(SESSIONS.c.vpd == NO_TRUST, SESSIONS.c.seen_at < now - self._idle)
            )
            await connection.execute(
                insert(SESSIONS).values(
                    vpd=NO_TRUST,
                    id=hash_secret(cookie),
                    who=caller.who,
                    name=caller.name,
                    grants={
                        vpd: {"roles": sorted(roles), "organisations": list(caller.organisations.get(vpd, ()))}
                        for vpd, roles in caller.roles.items()
                    },
                    identity=asdict(caller.identity) if caller.identity else None,
                    csrf=secrets.token_urlsafe(32),
                    started_at=now,
                    seen_at=now,
                )
            )
            with use_actor(Actor(SIGN_IN, caller.who, caller.name)):
                await record(connection, Entry(vpd=NO_TRUST, who=caller.who, action="signed in"))
        return cookie

    async def find(self, cookie: str, *, by_hand: bool) -> Session | None:
        """Return the session unless it has expired. Only user activity (``by_hand``) resets the idle timer."""
        if not cookie:
            return None
        now = self._now()
        condition = (SESSIONS.c.vpd == NO_TRUST) & (SESSIONS.c.id == hash_secret(cookie))
        async with self._engine.begin() as connection:
            row = (await connection.execute(select(SESSIONS).where(condition))).first()
            if row is None:
                return None
            if row.seen_at < now - self._idle or row.started_at < now - self._absolute:
                await connection.execute(delete(SESSIONS).where(condition))
                return None
            if by_hand and row.seen_at < now - ACTIVITY_UPDATE_INTERVAL:
                await connection.execute(update(SESSIONS).where(condition).values(seen_at=now))
        grants = row.grants
        roles = {vpd: frozenset(grant["roles"]) for vpd, grant in grants.items()}
        organisations = {vpd: tuple(grant["organisations"]) for vpd, grant in grants.items() if grant["organisations"]}
        identity = Identity(**row.identity) if row.identity else None
        return Session(row.id, Caller(row.who, row.name, roles, organisations, identity), row.csrf)

    async def close(self, session: Session) -> None:
        """End a session."""
        async with self._engine.begin() as connection:
            await connection.execute(delete(SESSIONS).where(SESSIONS.c.vpd == NO_TRUST, SESSIONS.c.id == session.id))
            await record(connection, Entry(vpd=NO_TRUST, who=session.caller.who, action="signed out"))

    async def begin_sign_in(self, path: str) -> tuple[str, PendingSignIn]:
        """Start a sign-in. Return the cookie value and the parameters for the identity provider."""
        cookie = secrets.token_urlsafe(32)
        pending = PendingSignIn(secrets.token_urlsafe(24), secrets.token_urlsafe(24), secrets.token_urlsafe(48), path)
        now = self._now()
        async with self._engine.begin() as connection:
            await connection.execute(
                delete(SIGN_INS).where(SIGN_INS.c.vpd == NO_TRUST, SIGN_INS.c.started_at < now - SIGN_IN_TIMEOUT)
            )
            await connection.execute(
                insert(SIGN_INS).values(
                    vpd=NO_TRUST,
                    id=hash_secret(cookie),
                    state=pending.state,
                    nonce=pending.nonce,
                    verifier=pending.verifier,
                    next=pending.next,
                    started_at=now,
                )
            )
        return cookie, pending

    async def consume_sign_in(self, cookie: str) -> PendingSignIn | None:
        """Consume a pending sign-in when the user returns from the provider. Each can be used once."""
        condition = (SIGN_INS.c.vpd == NO_TRUST) & (SIGN_INS.c.id == hash_secret(cookie))
        async with self._engine.begin() as connection:
            row = (await connection.execute(delete(SIGN_INS).where(condition).returning(*SIGN_INS.c))).first()
        if row is None or row.started_at < self._now() - SIGN_IN_TIMEOUT:
            return None
        return PendingSignIn(row.state, row.nonce, row.verifier, row.next)

    async def count_attempt(self, subject: str, max_attempts: int) -> bool:
        """Count a sign-in attempt and return whether it is within the limit, across all replicas."""
        now = self._now()
        query = upsert(ATTEMPTS).values(vpd=NO_TRUST, id=hash_secret(subject), number=1, since=now)
        counted = query.on_conflict_do_update(
            index_elements=["vpd", "id"], set_={"number": ATTEMPTS.c.number + 1}
        ).returning(ATTEMPTS.c.number)
        async with self._engine.begin() as connection:
            await connection.execute(
                delete(ATTEMPTS).where(ATTEMPTS.c.vpd == NO_TRUST, ATTEMPTS.c.since <= now - ATTEMPT_WINDOW)
            )
            number: int | None = await connection.scalar(counted)
        return (number or 0) <= max_attempts

    async def discount_attempt(self, subject: str) -> None:
        """Take a successful attempt off the count. Failed ones stay, so signing in cannot hide them."""
        is_counted = (ATTEMPTS.c.vpd == NO_TRUST) & (ATTEMPTS.c.id == hash_secret(subject)) & (ATTEMPTS.c.number > 0)
        async with self._engine.begin() as connection:
            await connection.execute(update(ATTEMPTS).where(is_counted).values(number=ATTEMPTS.c.number - 1))

    async def reset_attempts(self, subject: str) -> None:
        """Reset the attempt count after a successful sign-in."""
        async with self._engine.begin() as connection:
            await connection.execute(
                delete(ATTEMPTS).where(ATTEMPTS.c.vpd == NO_TRUST, ATTEMPTS.c.id == hash_secret(subject))
            )

    async def record_refusal(self, who: str, why: str) -> None:
        """Add a refused sign-in to the audit trail."""
        async with self._engine.begin() as connection:
            await record(connection, Entry(vpd=NO_TRUST, who=who, action="sign-in", outcome="refused", why=why))


def hash_secret(secret: str) -> str:
    """Return the SHA-256 digest that is stored instead of a secret."""
    return hashlib.sha256(secret.encode()).hexdigest()

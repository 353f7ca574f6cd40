"""Connects a console to a real ``competency`` with a small trust, for the requirements pages."""

from contextlib import asynccontextmanager

import httpx2
from fastapi import APIRouter, FastAPI

from services.competency.reporting.requirement_editing.api import add_requirement_routes
from shared import events
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.service.competency.compliance_rig import FIRE, LIFTING, VPD, achieved, person, required, running_rig

PAGE = f"/trusts/{VPD}/requirements"
DRAFT = f"{PAGE}/draft"


async def deliver_organisations(rig, *organisations):
    """Deliver (ID, name, parent, revision) tuples."""
    messages = []
    for key, name, parent, revision in organisations:
        event = events.HierarchyChanged(
            vpd=VPD,
            cause=events.Cause("", "", 0),
            kind="organisation",
            key=key,
            revision=revision,
            name=name,
            parent=parent,
        )
        body, kind = events.encode(event), events.NAMES[type(event)]
        messages.append(Message(exchange=EVENTS, type=kind, message_id=key, vpd=VPD, body=body))
    await rig.competency.on_events(messages)


@asynccontextmanager
async def attach_competency(site, database, passwords, compliance=None):
    """Two nurses work on a ward of Medicine and need fire safety by ESR. A porter works in Estates."""
    async with running_rig(database, passwords, compliance) as rig:
        await deliver_organisations(rig, ("D", "Medicine", "", 1), ("W1", "Ward <1>", "D", 1), ("E", "Estates", "", 1))
        nurse = {"position_id": "P1", "position_name": "4400001|Staff Nurse|001|", "job_role": "Staff Nurse"}
        await rig.deliver_people(
            person("1", **nurse), person("2", **nurse), person("3", organisation_id="E", staff_group="Estates")
        )
        await rig.deliver_records(
            required("R1", FIRE, position_id="P1"),
            achieved("1", FIRE, "2026-01-01"),
            achieved("1", LIFTING, "2026-01-01"),
        )
        router, app = APIRouter(), FastAPI()
        add_requirement_routes(router, rig.reader, rig.competency.requirement_commands)
        app.include_router(router)
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://competency") as client:
            site.services["competency"] = client
            yield rig

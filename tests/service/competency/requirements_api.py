"""Serves the routes that evaluate requirements, on the compliance rig."""

from contextlib import asynccontextmanager
from dataclasses import dataclass
from types import SimpleNamespace

import httpx2
from fastapi import APIRouter, FastAPI

from services.competency.reporting.compliance.api import add_compliance_routes
from services.competency.reporting.exemptions.api import add_exemption_routes
from services.competency.reporting.lms_differences.api import add_comparison_route
from services.competency.reporting.requirement_editing.api import add_requirement_routes
from services.competency.reporting.starters.api import add_starter_routes
from services.competency.reporting.training_record.api import add_training_record_route
from tests.service.competency.compliance_rig import MAPPINGS, VPD, ComplianceRig, running_rig
from tests.support.lms_assignments import save_read
from tests.support.trust_settings import build_bridge_config


@dataclass
class RequirementsApi:
    rig: ComplianceRig
    client: httpx2.AsyncClient

    async def get(self, path, **params):
        response = (await self.client.get(f"/v1/trusts/{VPD}/{path}", params=params)).raise_for_status()
        return response.text if "format" in params else response.json()

    async def post(self, path, status=200, statuses=(), **body):
        response = await self.client.post(f"/v1/trusts/{VPD}/{path}", json={"who": "lead"} | body)
        assert response.status_code in (statuses or [status]), response.text
        return response.json()

    async def count(self, **params):
        total = (await self.get("compliance", **params))["total"]
        return total["valid"], total["required"]

    async def exempt(self, person_id, subject, **values):
        defaults = {"reason": "Slipped disc", "ends_on": "2026-06-30"}
        return await self.post("exemptions", person_id=person_id, subject=subject, **defaults | values)

    async def read_lms(self, *accounts):
        async with self.rig.work.engine.begin() as connection:
            await save_read(connection, VPD, self.rig.work.clock.now(), accounts)


@asynccontextmanager
async def serve_requirements(database, passwords, mappings=MAPPINGS, **compliance):
    config = build_bridge_config({"trusts": [{"vpd": VPD, "mappings": mappings, "compliance": compliance}]})
    async with running_rig(database, passwords, compliance, mappings) as rig:
        router, app, clock = APIRouter(), FastAPI(), rig.work.clock
        for add_routes in (add_compliance_routes, add_comparison_route, add_starter_routes, add_training_record_route):
            add_routes(router, rig.reader, config, clock)
        add_requirement_routes(router, rig.reader, rig.competency.requirement_commands)
        add_exemption_routes(router, SimpleNamespace(config=config, clock=clock, reader=rig.reader, work=rig.work))
        app.include_router(router)
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://competency") as client:
            yield RequirementsApi(rig, client)

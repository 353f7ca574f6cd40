"""The scheduler's HTTP API on a running service."""

from tests.service.conftest import Serve


async def test_a_running_service_shows_its_steps_and_runs_one_again(serve: Serve) -> None:
    async with serve("people") as running:
        path = "/v1/trusts/991/nights"
        reason = {"who": "a.nother", "why": "to be sure"}
        rerun = await running.client.post(f"{path}/new-day/2026-03-03", json=reason)
        shown = await running.client.get(path, params={"day": "2026-03-03"})
        responses = [
            await running.client.post(f"{path}/{rest}", json=reason)
            for rest in ("breakfast/2026-03-03", "new-day/2999-01-01", "new-day/yesterday")
        ]
        unknown_trust = await running.client.post("/v1/trusts/990/nights/new-day/2026-03-03", json=reason)
        anonymous = await running.client.post(f"{path}/new-day/2026-03-03", json={"who": "", "why": "x"})
    assert rerun.json()["code"] == ""
    (step,) = shown.json()["steps"]
    assert (step["state"], [(run["who"], run["why"]) for run in step["asked"]]) == (
        "done", [("a.nother", "to be sure")],
    )  # fmt: skip
    assert [response.status_code for response in responses] == [404, 409, 422]
    assert (unknown_trust.status_code, anonymous.status_code) == (404, 422)


async def test_service_runs_its_steps_and_exposes_a_late_steps_metric(serve: Serve, monkeypatch) -> None:
    monkeypatch.setenv("ESRBRIDGE_NOW", "2026-03-03T12:00")  # no file is due at a weekend
    async with serve("ingest") as running:
        night = await running.wait_for_json(
            "/v1/trusts/992/nights",
            lambda body: any(step["step"] == "purge" and step["state"] in ("done", "due") for step in body["steps"]),
        )
        metrics = (await running.client.get("/metrics")).text
    assert {step["step"] for step in night["steps"]} == {"purge", "files-due"}
    assert "# TYPE esrbridge_late_steps gauge" in metrics

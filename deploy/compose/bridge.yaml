# Starter configuration: one trust with the sandbox LMS (docker compose --profile sandbox up). To use your own file, set
# ESRBRIDGE_CONFIG_FILE. The schema is described in docs/reference/settings.md.
trusts:
  - vpd: "999"
    name: 999 Example Hospital
    format: 2
    mode: live
    retention: {keep_leavers: true}
    profile: esr-cstf
    lms:
      driver: sandbox
      url: http://sandbox-lms:8090
      token_file: /run/secrets/lms_token
    # Maps ESR competences to LMS certifications, in both directions.
    mappings:
      - {competence: "NHS|CSTF|Fire Safety - 2 Years|", certification: FIRE-2Y}
      - {competence: "NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|", certification: SGA-L1-3Y}
      - {competence: "NHS|CSTF|Resuscitation - Level 2 - Adult Basic Life Support - 1 Year|", certification: RESUS-L2-ADULT-1Y}
    accounts:
      username: employee_number
      suspend_on_termination: true
    completions:
      cut_off: "18:00"

# The profile esr-cstf: a reconstruction by this project, NOT the official ESR CSTF interface specification.
# It follows the publicly known GO/GDW files (file structure, people and competences) and DE files (confirmations).
# When a trust supplies its real specification, its own profile extends this one: see docs/reference/file-formats.md.
profile: esr-cstf
profile_version: "0.1"
standing: inferred            # project reconstruction; NOT the official ESR CSTF interface specification
borrowed_from: {structure: "GO/GDW files", confirmations: "DE interface (APC)", types: "HEE notation"}

physical:
  encoding: iso-8859-1        # every byte decodes; reject characters outside it when writing
  delimiter: "~"
  quoting: none               # a double quote is ordinary data
  escaping: none              # "~", CR or LF inside data: reject the record when writing
  header_row: false
  column_count: strict        # strict: a wrong count refuses the file; record: it is a fault of that record only
  line_ending: {read: any, write: crlf}   # crlf | lf
  blank_lines: {read: ignore}
  date: "YYYYMMDD"            # type D
  timestamp: "YYYYMMDD HHMMSS"   # type T; DT accepts either
  null_timestamp: "00000000 000000"
  open_end_dates: ["", "47121231"]
  timezone: Europe/London

file_name:
  template: "{interface}_{vpd}_{subset}_{kind}_{date}_{seq}.DAT"
  regex: '^(?P<interface>CS)_(?P<vpd>[0-9]{3})_(?P<subset>CST)_(?P<kind>CSF|CSC|CSR|CTC|CMP|CMC)_(?P<date>[0-9]{8})_(?P<seq>[0-9]{8})\.DAT$'
  constants: {interface: CS, subset: CST}
  seq_digits: 8
  case_sensitive: false
  order_by: [date, seq]       # never by the whole name

# Whether the full file that answers a request is named like it is not known: a CSR of several lines is a CSF.
kinds:
  CSF: {flow: esr_to_lms, mode: full,    counter: feed,  confirmed_by: CTC, header: HDR, trailer: TRL}
  CSC: {flow: esr_to_lms, mode: changes, counter: feed,  confirmed_by: CTC, header: HDR, trailer: TRL}
  CTC: {flow: lms_to_esr, mode: confirm, counter: ctc,   confirms: [CSF, CSC], header: HDR, trailer: TRL}
  CMP: {flow: lms_to_esr, mode: changes, counter: cmp,   confirmed_by: CMC, header: HDR, trailer: TRL}
  CMC: {flow: esr_to_lms, mode: confirm, counter: cmc,   confirms: [CMP], header: HDR, trailer: TRL}
  CSR: {flow: lms_to_esr, mode: request, counter: fixed_1, header: HDR_SHORT, trailer: none, seed: CSF}

control:
  interface_versions: ["01"]
  trailer_count: data_records          # data_records | all_lines | ignore; what it counts is not public
  sequence:
    start: 1                           # number of the first file; a smaller one is not a name of this profile
    gap: hold                          # hold | accept: whether a file waits for those missing before it
    duplicate: ignore_with_warning
    reset_on_full: false               # whether a full file may begin the count anew
  window:
    check: previous_run_equals_last_current_run   # or none
    on_break: hold_and_offer_full      # hold_and_offer_full | hold_and_request_full
  structural_error: quarantine_whole_file
  record_error: reject_record_continue
  confirm_detail: {CTC: exceptions_only, CMC: every_record}   # exceptions_only | every_record | file_only

# column syntax: "name TYPE USE [@list] [key]"
# USE: M mandatory, C conditional, O optional, I present but never kept, U unused in this profile
# A record whose ..D layout names one key deletes all date slices of that id; the ..A key tells its slices apart.
records:
  HDR:
    - record_type F(3) M
    - file_name X(60) M
    - created T M
    - vpd L(3) M
    - previous_run T M
    - current_run T M
    - interface_version L(2) M
  HDR_SHORT:
    - record_type F(3) M
    - file_name X(60) M
    - as_at T M
  TRL:
    - record_type F(3) M
    - record_count N(9) M

  # --- reference data, ESR to LMS (GO/GDW layouts) ---
  ORA:
    - record_type F(3) M
    - organisation_id X(30) M key
    - organisation_name X(240) M
    - organisation_type X(30) O
    - effective_from D M
    - effective_to D O
    - hierarchy_version_id X(30) O
    - hierarchy_version_from D O
    - hierarchy_version_to D O
    - default_cost_centre X(30) O
    - parent_organisation_id X(30) O
    - nacs_code X(30) O
    - location_id X(30) O
    - last_update DT O
    - cost_centre_description X(240) O
    - spare_1 X(240) U
  ORD: [record_type F(3) M, organisation_id X(30) M key]
  LCA:
    - record_type F(3) M
    - location_id X(30) M key
    - location_code X(60) O
    - location_description X(240) O
    - inactive_date D O
    - address_1 X(240) O
    - address_2 X(240) O
    - address_3 X(240) O
    - town X(60) O
    - county X(60) O
    - postcode X(30) O
    - country X(60) O
    - telephone X(60) O
    - fax X(60) U
    - payslip_delivery_point X(30) U
    - site_code X(30) O
    - welsh_location X(240) O
    - welsh_address_1 X(240) O
    - welsh_address_2 X(240) O
    - welsh_address_3 X(240) O
    - welsh_town X(60) O
    - last_update DT O
  LCD: [record_type F(3) M, location_id X(30) M key]
  POA:
    - record_type F(3) M
    - position_id X(30) M key
    - effective_from D M key
    - effective_to D O
    - position_number X(30) O
    - position_name X(240) M
    - budgeted_fte N(9,4) U
    - subjective_code X(30) O
    - job_staff_group X(150) O
    - job_role X(150) O
    - occupation_code X(30) O
    - payscale X(30) O
    - grade_step X(30) O
    - isa_regulated_post X(30) O
    - organisation_id X(30) O
    - hiring_status X(30) O
    - position_type X(30) O
    - spare_1 X(240) U
    - spare_2 X(240) U
    - spare_3 X(240) U
    - spare_4 X(240) U
    - workplace_org_code X(30) O
    - last_update DT O
    - subjective_code_description X(240) O
  POD: [record_type F(3) M, position_id X(30) M key]
  CDA:
    - record_type F(3) M
    - competence_id X(30) M key
    - competence_name X(700) M
    - description X(700) O
    - date_from D M
    - date_to D O
    - behavioural_indicator X(700) O
    - certification_required X(3) O @yes_no
    - rating_scale_id X(30) O
    - evaluation_method X(80) O
    - renewal_period_frequency N(4) O
    - renewal_period_units X(30) O @renewal_units
    - competence_cluster X(80) O
    - competence_alias X(240) O
    - vpd_code X(3) O
    - last_update DT O
  CDD: [record_type F(3) M, competence_id X(30) M key]

  # --- people, ESR to LMS (GO/GDW layouts; three GO-unused columns given a use) ---
  PRA:
    - record_type F(3) M
    - person_id X(30) M key
    - effective_start D M key
    - effective_end D O
    - employee_number X(30) C
    - title X(30) O
    - last_name X(150) M
    - first_name X(150) O
    - middle_names X(150) O
    - maiden_name X(150) I
    - preferred_name X(150) O
    - previous_last_name X(150) O
    - gender X(30) I
    - date_of_birth D C
    - ni_number X(30) C
    - nhs_unique_id X(30) O
    - hire_date D C
    - actual_termination_date D O
    - termination_reason X(80) I
    - employee_status_flag X(30) O
    - wtr_opt_out X(30) I
    - wtr_opt_out_date D I
    - ethnic_origin X(80) I
    - unused_24 X(240) U
    - country_of_birth X(80) I
    - previous_employer X(240) O
    - previous_employer_type X(80) O
    - csd_3_months D O
    - csd_12_months D O
    - nhs_crs_uuid X(30) O
    - applicant_number X(30) C          # extension: unused column 31 in GO/GDW
    - contact_email X(240) C            # extension: unused column 32
    - iat_status X(30) O @iat_status    # extension: unused column 33
    - system_person_type X(30) M @system_person_type
    - user_person_type X(80) O
    - office_email X(240) O
    - nhs_start_date D O
    - unused_38 X(240) U
    - last_update DT O
    - disability_flag X(30) I
    - unused_41 X(240) U
    - unused_42 X(240) U
    - unused_43 X(240) U
    - unused_44 X(240) U
  PRD: [record_type F(3) M, person_id X(30) M key]
  ASA:
    - record_type F(3) M
    - person_id X(30) M
    - assignment_id X(30) M key
    - effective_start D M key
    - effective_end D O
    - earliest_assignment_start D O
    - assignment_type X(1) M @assignment_type
    - assignment_number X(30) C
    - system_assignment_status X(30) M @system_assignment_status
    - user_assignment_status X(80) M
    - employee_status_flag X(30) O
    - payroll_name X(80) O
    - payroll_period_type X(30) I
    - assignment_location_id X(30) O
    - supervisor_flag X(3) O
    - supervisor_person_id X(30) O
    - supervisor_assignment_id X(30) O
    - supervisor_assignment_number X(30) O
    - department_manager_person_id X(30) O
    - employee_category X(80) O
    - assignment_category X(80) O
    - primary_assignment X(3) O @yes_no
    - normal_hours N(9,4) O
    - frequency X(30) O
    - grade_contract_hours N(9,4) O
    - fte N(9,4) O
    - flexible_working_pattern X(80) I
    - organisation_id X(30) O
    - position_id X(30) O
    - position_name X(240) O
    - grade X(80) O
    - grade_step X(30) I
    - start_date_in_grade D I
    - annual_salary_value N(15,2) I
    - job_name X(240) O
    - people_group X(240) O
    - ta_flag X(30) I
    - night_worker X(30) I
    - projected_hire_date D C
    - vacancy_id X(30) O
    - contract_end_date D O
    - increment_date D I
    - maximum_part_time_flag X(30) I
    - afc_flag X(30) I
    - last_update DT O
    - last_working_day D O
    - eksf_spinal_point X(30) I
    - manager_flag X(3) O @yes_no
    - assignment_end_date D O
    - unused_50 X(240) U
    - unused_51 X(240) U
  ASD: [record_type F(3) M, assignment_id X(30) M key]
  CMA:
    - record_type F(3) M
    - person_id X(30) C
    - competency_element_id X(30) M key
    - competency_type X(30) M @competency_type
    - competency_status X(30) O @competency_status
    - competency_name X(700) C
    - date_from D C
    - date_to D O
    - proficiency_level X(80) O
    - vpd_code X(3) O
    - certification_date D O
    - certification_method X(80) O
    - next_certification_date D O
    - competence_id X(30) C
    - business_group_id X(30) O
    - job_id X(30) O
    - organisation_id X(30) O
    - position_id X(30) O
    - proficiency_level_id X(30) O
    - proficiency_high_level_id X(30) O
    - essential_flag X(30) O
    - records_type X(30) O
    - last_update DT O
    - unused_24 X(240) U
    - unused_25 X(240) U
    - unused_26 X(240) U
    - unused_27 X(240) U
  CMD: [record_type F(3) M, competency_element_id X(30) M key]

  # --- completions, LMS to ESR (project's own layout) ---
  TCA:
    - record_type F(3) M
    - lms_reference X(50) M key          # unique per VPD for ever; the idempotency key
    - vpd_code L(3) M
    - person_id X(30) M
    - employee_number X(30) C            # one of employee_number / applicant_number
    - applicant_number X(30) C
    - assignment_number X(30) O
    - last_name X(150) M                 # check value, not a key
    - date_of_birth D O                  # check value; off by default (data minimisation)
    - competence_id X(30) M
    - competence_name X(700) M           # check value
    - proficiency_level X(80) O
    - date_from D M                      # date achieved
    - date_to D O                        # expiry; blank: ESR works it out from the renewal period
    - certification_date D O
    - certification_method X(80) O
    - next_certification_date D O
    - source_course X(100) O
    - change_reason X(12) M @change_reason
    - replaces_reference X(50) C         # mandatory for CORRECTION
    - last_update T M
    - spare_22 X(240) U
    - spare_23 X(240) U
    - spare_24 X(240) U
  TCD: [record_type F(3) M, lms_reference X(50) M key]

  # --- confirmations, both ways (modelled on the DE interface's APC) ---
  CFH:
    - record_type F(3) M
    - confirmed_file X(60) M
    - file_status X(12) M @file_status
    - records_read N(9) M
    - records_success N(9) M
    - records_warning N(9) M
    - records_failed N(9) M
    - message_type X(7) O @message_type
    - message_code X(10) O
    - message_text X(200) O
  CFD:
    - record_type F(3) M
    - record_position N(9) M             # 1-based place among the data records of the confirmed file
    - confirmed_record_type X(3) M
    - echoed_reference X(50) M           # unchanged lms_reference (CMP) or ESR key (CSF/CSC)
    - load_status X(7) M @load_status
    - message_type X(7) O @message_type
    - message_code X(10) O
    - message_text X(200) O
    - person_id X(30) O
    - esr_record_id X(30) C              # competency element id; on SUCCESS only
    - spare_11 X(240) U

kinds_records:
  CSF: [ORA, LCA, POA, CDA, PRA, ASA, CMA]
  CSC: [ORA, ORD, LCA, LCD, POA, POD, CDA, CDD, PRA, PRD, ASA, ASD, CMA, CMD]
  CMP: [TCA, TCD]
  CTC: [CFH, CFD]
  CMC: [CFH, CFD]
  ignore_silently: [LOV]       # GO carries list-of-value rows whose layout is not public

# What each record says about which thing: the routing key of its message (none for a record that nothing uses).
routing:
  ORA: organisation.upsert
  ORD: organisation.delete
  LCA: location.upsert
  LCD: location.delete
  POA: position.upsert
  POD: position.delete
  CDA: competence.upsert
  CDD: competence.delete
  PRA: person.upsert
  PRD: person.delete
  ASA: assignment.upsert
  ASD: assignment.delete
  CMA: competency_element.upsert
  CMD: competency_element.delete
  TCA: completion.upsert
  TCD: completion.delete
  CFH: confirmation_file.upsert
  CFD: confirmation.upsert

lists:                        # unknown value: warn and keep the raw text, unless "closed"
  yes_no: {values: ["Y", "N", "Yes", "No"]}
  renewal_units: {values: [Year, Month, Week, Day, Years, Months, Weeks, Days]}
  assignment_type: {values: [E, A, C], closed: true}
  system_person_type: {values: [EMP, APL, EMP_APL, EX_EMP, EX_APL, EX_EMP_APL, CWK, OTHER]}
  system_assignment_status: {values: [ACTIVE_ASSIGN, SUSP_ASSIGN, TERM_ASSIGN, ACTIVE_APL, OFFER, ACCEPTED]}
  competency_type: {values: [PERSONAL, REQUIREMENT]}
  competency_status: {values: [ACHIEVED]}
  iat_status: {values: [NONE, REQUESTED, RECEIVED, REFUSED]}
  change_reason: {values: [NEW, CORRECTION, RESEND], closed: true}
  file_status: {values: [SUCCESS, PARTIAL, FAIL, DUPLICATE], closed: true}
  load_status: {values: [SUCCESS, FAIL], closed: true}
  message_type: {values: [ERROR, WARNING, INFO], closed: true}

# The profile esr-go-gdw: Generic Outbound files, data-warehouse subset, as public readers of these files know them.
# Names and order of columns are publicly known; lengths and what is mandatory are this project's upper bounds.
# Employees and their competences only: no applicant number, contact e-mail or transfer status, and nothing is answered.
profile: esr-go-gdw
profile_version: "0.1"
standing: inferred            # from public readers of GO/GDW files, not from ESR's own specification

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
  regex: '^(?P<interface>GO)_(?P<vpd>[0-9]{3})_(?P<subset>GDW)_(?P<kind>GOF|GOC|GDR)_(?P<date>[0-9]{8})_(?P<seq>[0-9]{8})\.DAT$'
  constants: {interface: GO, subset: GDW}
  seq_digits: 8
  case_sensitive: false
  order_by: [date, seq]       # never by the whole name

# Sources disagree whether the full file that answers a request is named GOF or GDR: a GDR of several lines is a GOF.
kinds:
  GOF: {flow: esr_to_lms, mode: full,    counter: feed,    header: HDR, trailer: TRL}
  GOC: {flow: esr_to_lms, mode: changes, counter: feed,    header: HDR, trailer: TRL}
  GDR: {flow: lms_to_esr, mode: request, counter: fixed_1, header: HDR_SHORT, trailer: none, seed: GOF}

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
  confirm_detail: {}                   # no kind answers another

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

  # --- reference data ---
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

  # --- people ---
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
    - unused_31 X(240) U
    - unused_32 X(240) U
    - unused_33 X(240) U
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

  # --- what nothing here uses: read and checked, then passed over; what is sensitive in it does not leave the parser ---
  PIA:  # position extra information: what each trust keeps here is its own
    - record_type F(3) M
    - position_id X(30) M
    - position_extra_information_id X(30) M key
    - information_type X(80) O
    - poei_information_category X(80) I
    - poei_information_1 X(240) I
    - poei_information_2 X(240) I
    - poei_information_3 X(240) I
    - poei_information_4 X(240) I
    - poei_information_5 X(240) I
    - poei_information_6 X(240) I
    - poei_information_7 X(240) I
    - poei_information_8 X(240) I
    - poei_information_9 X(240) I
    - poei_information_10 X(240) I
    - poei_information_11 X(240) I
    - poei_information_12 X(240) I
    - poei_information_13 X(240) I
    - poei_information_14 X(240) I
    - poei_information_15 X(240) I
    - poei_information_16 X(240) I
    - poei_information_17 X(240) I
    - poei_information_18 X(240) I
    - poei_information_19 X(240) I
    - poei_information_20 X(240) I
    - poei_information_21 X(240) I
    - poei_information_22 X(240) I
    - poei_information_23 X(240) I
    - poei_information_24 X(240) I
    - poei_information_25 X(240) I
    - poei_information_26 X(240) I
    - poei_information_27 X(240) I
    - poei_information_28 X(240) I
    - poei_information_29 X(240) I
    - poei_information_30 X(240) I
    - attribute_category X(80) I
    - poei_attribute_1 X(240) I
    - poei_attribute_2 X(240) I
    - poei_attribute_3 X(240) I
    - poei_attribute_4 X(240) I
    - poei_attribute_5 X(240) I
    - poei_attribute_6 X(240) I
    - poei_attribute_7 X(240) I
    - poei_attribute_8 X(240) I
    - poei_attribute_9 X(240) I
    - poei_attribute_10 X(240) I
    - poei_attribute_11 X(240) I
    - poei_attribute_12 X(240) I
    - poei_attribute_13 X(240) I
    - poei_attribute_14 X(240) I
    - poei_attribute_15 X(240) I
    - poei_attribute_16 X(240) I
    - poei_attribute_17 X(240) I
    - poei_attribute_18 X(240) I
    - poei_attribute_19 X(240) I
    - poei_attribute_20 X(240) I
    - last_update DT O
  PID: [record_type F(3) M, position_extra_information_id X(30) M key]
  ETA:  # person extra information
    - record_type F(3) M
    - person_id X(30) M
    - person_extra_information_id X(30) M key
    - information_type X(80) O
    - pei_information_category X(80) I
    - pei_information_1 X(240) I
    - pei_information_2 X(240) I
    - pei_information_3 X(240) I
    - pei_information_4 X(240) I
    - pei_information_5 X(240) I
    - pei_information_6 X(240) I
    - pei_information_7 X(240) I
    - pei_information_8 X(240) I
    - pei_information_9 X(240) I
    - pei_information_10 X(240) I
    - pei_information_11 X(240) I
    - pei_information_12 X(240) I
    - pei_information_13 X(240) I
    - pei_information_14 X(240) I
    - pei_information_15 X(240) I
    - pei_information_16 X(240) I
    - pei_information_17 X(240) I
    - pei_information_18 X(240) I
    - pei_information_19 X(240) I
    - pei_information_20 X(240) I
    - pei_information_21 X(240) I
    - pei_information_22 X(240) I
    - pei_information_23 X(240) I
    - pei_information_24 X(240) I
    - pei_information_25 X(240) I
    - pei_information_26 X(240) I
    - pei_information_27 X(240) I
    - pei_information_28 X(240) I
    - pei_information_29 X(240) I
    - pei_information_30 X(240) I
    - attribute_category X(80) I
    - pei_attribute_1 X(240) I
    - pei_attribute_2 X(240) I
    - pei_attribute_3 X(240) I
    - pei_attribute_4 X(240) I
    - pei_attribute_5 X(240) I
    - pei_attribute_6 X(240) I
    - pei_attribute_7 X(240) I
    - pei_attribute_8 X(240) I
    - pei_attribute_9 X(240) I
    - pei_attribute_10 X(240) I
    - pei_attribute_11 X(240) I
    - pei_attribute_12 X(240) I
    - pei_attribute_13 X(240) I
    - pei_attribute_14 X(240) I
    - pei_attribute_15 X(240) I
    - pei_attribute_16 X(240) I
    - pei_attribute_17 X(240) I
    - pei_attribute_18 X(240) I
    - pei_attribute_19 X(240) I
    - pei_attribute_20 X(240) I
    - last_update DT O
  ETD: [record_type F(3) M, person_extra_information_id X(30) M key]
  STA:  # special information
    - record_type F(3) M
    - person_id X(30) M
    - special_information_id X(30) M key
    - effective_start D M key
    - effective_end D O
    - information_type X(80) O
    - segment_1 X(240) I
    - segment_2 X(240) I
    - segment_3 X(240) I
    - segment_4 X(240) I
    - segment_5 X(240) I
    - segment_6 X(240) I
    - segment_7 X(240) I
    - segment_8 X(240) I
    - segment_9 X(240) I
    - segment_10 X(240) I
    - segment_11 X(240) I
    - segment_12 X(240) I
    - segment_13 X(240) I
    - segment_14 X(240) I
    - segment_15 X(240) I
    - segment_16 X(240) I
    - segment_17 X(240) I
    - segment_18 X(240) I
    - segment_19 X(240) I
    - segment_20 X(240) I
    - segment_21 X(240) I
    - segment_22 X(240) I
    - segment_23 X(240) I
    - segment_24 X(240) I
    - segment_25 X(240) I
    - segment_26 X(240) I
    - segment_27 X(240) I
    - segment_28 X(240) I
    - segment_29 X(240) I
    - segment_30 X(240) I
    - attribute_category X(80) I
    - attribute_1 X(240) I
    - attribute_2 X(240) I
    - attribute_3 X(240) I
    - attribute_4 X(240) I
    - attribute_5 X(240) I
    - attribute_6 X(240) I
    - attribute_7 X(240) I
    - attribute_8 X(240) I
    - attribute_9 X(240) I
    - attribute_10 X(240) I
    - attribute_11 X(240) I
    - attribute_12 X(240) I
    - attribute_13 X(240) I
    - attribute_14 X(240) I
    - attribute_15 X(240) I
    - attribute_16 X(240) I
    - attribute_17 X(240) I
    - attribute_18 X(240) I
    - attribute_19 X(240) I
    - attribute_20 X(240) I
    - last_update DT O
  STD: [record_type F(3) M, special_information_id X(30) M key]
  TRA:  # training absence
    - record_type F(3) M
    - person_id X(30) M
    - absence_attendance_id X(30) M key
    - absence_type X(80) I
    - absence_reason X(80) I
    - status X(30) I
    - notification_date D I
    - projected_start_date D I
    - projected_start_time X(30) I
    - projected_end_date D I
    - projected_end_time X(30) I
    - actual_start_date D I
    - actual_start_time X(30) I
    - actual_end_date D I
    - actual_end_time X(30) I
    - sickness_start_date D I
    - sickness_end_date D I
    - absence_duration_days N(9,4) I
    - absence_duration_hours N(9,4) I
    - absence_units X(30) I
    - hours_lost N(9,4) I
    - sessions_lost N(9,4) I
    - work_related X(30) I
    - third_party X(30) I
    - disability_related X(30) I
    - violence_aggression_related X(30) I
    - notifiable_disease X(30) I
    - return_to_work_discussion_date D I
    - occupational_health_referral_date D I
    - last_update DT O
  TRD: [record_type F(3) M, absence_attendance_id X(30) M key]
  ABA:  # absence
    - record_type F(3) M
    - person_id X(30) M
    - absence_attendance_id X(30) M key
    - absence_type X(80) I
    - absence_reason X(80) I
    - status X(30) I
    - notification_date D I
    - projected_start_date D I
    - projected_start_time X(30) I
    - projected_end_date D I
    - projected_end_time X(30) I
    - actual_start_date D I
    - actual_start_time X(30) I
    - actual_end_date D I
    - actual_end_time X(30) I
    - sickness_start_date D I
    - sickness_end_date D I
    - absence_duration_days N(9,4) I
    - absence_duration_hours N(9,4) I
    - absence_units X(30) I
    - hours_lost N(9,4) I
    - sessions_lost N(9,4) I
    - work_related X(30) I
    - third_party X(30) I
    - disability_related X(30) I
    - violence_aggression_related X(30) I
    - notifiable_disease X(30) I
    - return_to_work_discussion_date D I
    - occupational_health_referral_date D I
    - last_update DT O
    - surgery_related X(30) I
    - dh_monitoring X(30) I
    - sickness_reason X(80) I
    - third_party_system_reference X(80) I
    - unused_35 X(240) U
    - unused_36 X(240) U
    - unused_37 X(240) U
    - unused_38 X(240) U
    - unused_39 X(240) U
    - unused_40 X(240) U
    - unused_41 X(240) U
    - unused_42 X(240) U
    - unused_43 X(240) U
    - unused_44 X(240) U
    - unused_45 X(240) U
    - unused_46 X(240) U
    - unused_47 X(240) U
    - unused_48 X(240) U
  ABD: [record_type F(3) M, absence_attendance_id X(30) M key]
  COA:  # costing
    - record_type F(3) M
    - person_id X(30) M
    - assignment_id X(30) M
    - costing_allocation_id X(30) M key
    - effective_start D M key
    - effective_end D O
    - entity_code X(30) O
    - charitable_indicator X(30) O
    - cost_centre X(30) O
    - subjective X(30) O
    - analysis_1 X(30) O
    - analysis_2 X(30) O
    - element_number X(30) I
    - spare_segment X(30) O
    - percentage_split N(9,4) I
    - last_update DT O
  COD: [record_type F(3) M, costing_allocation_id X(30) M key]
  DTA:  # disability
    - record_type F(3) M
    - person_id X(30) M
    - disability_id X(30) M key
    - unused_4 X(240) U
    - unused_5 X(240) U
    - unused_6 X(240) U
    - category X(80) I
    - status X(30) I
    - unused_9 X(240) U
    - unused_10 X(240) U
    - unused_11 X(240) U
    - unused_12 X(240) U
    - unused_13 X(240) U
    - unused_14 X(240) U
    - unused_15 X(240) U
  DTD: [record_type F(3) M, disability_id X(30) M key]
  ELA:  # element
    - record_type F(3) M
    - person_id X(30) M
    - element_entry_id X(30) M key
    - effective_start D M key
    - effective_end D O
    - element_entry_type X(30) O
    - assignment_id X(30) O
    - element_type_id X(30) O
    - element_type_name X(80) I
    - earned_date D I
    - entry_value_1 X(240) I
    - entry_value_2 X(240) I
    - entry_value_3 X(240) I
    - entry_value_4 X(240) I
    - entry_value_5 X(240) I
    - entry_value_6 X(240) I
    - entry_value_7 X(240) I
    - entry_value_8 X(240) I
    - entry_value_9 X(240) I
    - entry_value_10 X(240) I
    - entry_value_11 X(240) I
    - entry_value_12 X(240) I
    - entry_value_13 X(240) I
    - entry_value_14 X(240) I
    - entry_value_15 X(240) I
    - last_update DT O
  ELD: [record_type F(3) M, element_entry_id X(30) M key]
  QLA:  # qualification
    - record_type F(3) M
    - person_id X(30) M
    - qualification_id X(30) M key
    - qualification_type X(80) O
    - title X(240) O
    - status X(30) O
    - grade X(80) I
    - awarded_date D O
    - start_date D O
    - end_date D O
    - establishment X(240) O
    - country X(80) I
    - last_update DT O
  QLD: [record_type F(3) M, qualification_id X(30) M key]

kinds_records:
  GOF: [ORA, LCA, POA, CDA, PRA, ASA, CMA, PIA, ETA, STA, TRA, ABA, COA, DTA, ELA, QLA]
  GOC:
    [ORA, ORD, LCA, LCD, POA, POD, CDA, CDD, PRA, PRD, ASA, ASD, CMA, CMD, PIA, PID, ETA, ETD, STA, STD, TRA, TRD,
     ABA, ABD, COA, COD, DTA, DTD, ELA, ELD, QLA, QLD]
  ignore_silently: [LOV]       # list-of-value rows, whose layout is not public

# What each record says about which thing: the routing key of its message; none for what nothing here uses.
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
  PIA: none
  PID: none
  ETA: none
  ETD: none
  STA: none
  STD: none
  TRA: none
  TRD: none
  ABA: none
  ABD: none
  COA: none
  COD: none
  DTA: none
  DTD: none
  ELA: none
  ELD: none
  QLA: none
  QLD: none

lists:                        # unknown value: warn and keep the raw text, unless "closed"
  yes_no: {values: ["Y", "N", "Yes", "No"]}
  renewal_units: {values: [Year, Month, Week, Day, Years, Months, Weeks, Days]}
  assignment_type: {values: [E, A, C], closed: true}
  system_person_type: {values: [EMP, APL, EMP_APL, EX_EMP, EX_APL, EX_EMP_APL, CWK, OTHER]}
  system_assignment_status: {values: [ACTIVE_ASSIGN, SUSP_ASSIGN, TERM_ASSIGN, ACTIVE_APL, OFFER, ACCEPTED]}
  competency_type: {values: [PERSONAL, REQUIREMENT]}
  competency_status: {values: [ACHIEVED]}

# The profile for the invented specification in docs/reference/profiles.md. It is NOT ESR's own.
profile: example-esr

control:
  trailer_count: all_lines

kinds:
  GOF:
    role: full
    name: GO_{vpd}_CSF_GOF_{date}_{seq}.DAT
    header: HDR
    trailer: TRL
    records: [PRA, CDA, CMA]
  GOC:
    role: changes
    name: GO_{vpd}_CSF_GOC_{date}_{seq}.DAT
    header: HDR
    trailer: TRL
    records: [PRA, PRD, CDA, CDD, CMA, CMD]
  CMP:
    role: completions
    name: GI_{vpd}_CSF_CMP_{date}_{seq}.DAT
    header: HDR_GI
    trailer: TRL
    records: [CMP]
  CNF:
    role: answers
    name: GI_{vpd}_CSF_CNF_{date}_{seq}.DAT
    header: HDR_GI
    trailer: TRL
    records: [CNF]

records:
  HDR:
    - record_type F(3) M
    - file_name X(60) M
    - created T M
    - vpd L(3) M
    - previous_run T M
    - current_run T M
    - interface_version L(2) M
  HDR_GI:
    - record_type F(3) M
    - file_name X(60) M
    - created T M
    - vpd L(3) M
    - supplier_code X(4) M = LMS1
  TRL: [record_type F(3) M, record_count N(9) M]
  PRA:
    - record_type F(3) M
    - person_id X(30) M
    - effective_start D M
    - effective_end D O
    - employee_number X(30) O
    - applicant_number X(30) O
    - last_name X(150) M
    - first_name X(150) O
    - middle_names X(150) O
    - date_of_birth D O
    - office_email X(240) O
    - system_person_type X(30) M
    - applicant_status X(80) O
    - hire_date D O
    - actual_termination_date D O
  CDA:
    - record_type F(3) M
    - competence_id X(30) M
    - competence_name X(700) M
    - date_from D O
    - date_to D O
    - renewal_period_frequency N(4) O
    - renewal_period_units X(30) O
  CMA:
    - record_type F(3) M
    - person_id X(30) M
    - competency_element_id X(30) M
    - competence_id X(30) O
    - competency_name X(700) O
    - date_from D M
    - date_to D O
  PRD: [record_type F(3) M, person_id X(30) M]
  CDD: [record_type F(3) M, competence_id X(30) M]
  CMD: [record_type F(3) M, competency_element_id X(30) M]
  CMP:
    - record_type F(3) M
    - action F(1) M
    - person_id X(30) M
    - competence_id X(30) M
    - element_id X(30) O
    - date_from D M
    - date_to D O
  CNF:
    - record_type F(3) M
    - record_position N(9) M
    - person_id X(30) O
    - competence_id X(30) O
    - load_status X(7) M
    - esr_record_id X(30) O
    - message_text X(2000) O

meaning:
  PRA: person
  PRD: person.delete
  CDA: competence
  CDD: competence.delete
  CMA: competency_element
  CMD: competency_element.delete
  CMP:
    record: completion
    columns:
      action: {from: change, values: {new: N, correction: U}}
      element_id: esr_record_id
  CNF:
    record: confirmation
    facts:
      confirmed_number: file.seq

abilities:
  feed: date_slices
  correction: update
  detects_repeats: false

# The specification lists no texts. Replace these with the ones that ESR really sends.
messages:
  person_unknown: [person * not found, person not found]
  competence_unknown: [competence * not found, competence not found]
  already_held: [already exists, already held]
  record_unknown: [element * not found, element not found]

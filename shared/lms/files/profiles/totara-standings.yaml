# The files in which the bridge archives what the Totara plugin reports: people's certification statuses, earlier
# completions and removals. No LMS exports this format. An archived file may lack the optional columns.
lms_profile: totara-standings
profile_version: "1"
subject: standings

file:
  encoding: utf-8
  delimiter: ","
  quote: '"'
  further_columns: ignore

person: vpd-person_id

times:
  zone: Europe/London
  completed_at: [iso]
  expires_on: [iso]
  window_opens_on: [iso]

columns:
  user_idnumber: {header: user_idnumber, needed: value}
  certification_idnumber: {header: certification_idnumber, needed: value}
  status: {header: status, needed: value}
  completed_at: {header: completed_at, needed: column}
  expires_on: {header: expires_on, needed: column}
  window_opens_on: {header: window_opens_on, needed: column}
  course_idnumber: {header: course_idnumber, needed: nothing}
  replaces: {header: replaces, needed: nothing}
  origin: {header: origin, needed: nothing}
  relisted: {header: relisted, needed: nothing}
  basis: {header: basis, needed: nothing}
  uncounted_on: {header: uncounted_on, needed: nothing}
  uncounted_basis: {header: uncounted_basis, needed: nothing}
  method: {fixed: e-Learning}

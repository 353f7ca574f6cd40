# Completions in this project's own form: a header row with these columns, in any order; the last four may be missing.
# What the HTTP door takes is kept in this form too, so this profile must never change its meaning.
lms_profile: esrbridge-completions
profile_version: "1"

file:
  encoding: utf-8
  delimiter: ","
  quote: '"'
  further_columns: unlike

person: vpd-person_id           # "<VPD>-<ESR person ID>", as the bridge gave it to the account

times:
  zone: Europe/London           # of times that say no offset
  completed_at: [iso]
  expires_on: [iso]

columns:
  reference: {header: reference, needed: value}
  user_idnumber: {header: user_idnumber, needed: value}
  certification_idnumber: {header: certification_idnumber, needed: value}
  completed_at: {header: completed_at, needed: value}
  expires_on: {header: expires_on, needed: nothing, aliases: [Expires, Expiry, Expiry date, Valid until]}
  course_idnumber: {header: course_idnumber, needed: nothing}
  method: {header: method, needed: nothing}
  withdrawn: {header: withdrawn, needed: nothing}

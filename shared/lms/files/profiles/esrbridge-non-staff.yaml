# People who are not in ESR (volunteers, students, bank and honorary staff), as a trust lists them: a header row with
# these columns, in any order. What the HTTP door takes is kept in this form too, so its meaning never changes.
lms_profile: esrbridge-non-staff
profile_version: "1"
subject: non_staff

file:
  encoding: utf-8
  delimiter: ","
  quote: '"'
  further_columns: unlike

times:
  date_of_birth: [iso, "%d/%m/%Y"]
  start: [iso, "%d/%m/%Y"]
  end: [iso, "%d/%m/%Y"]

columns:
  reference: {header: reference, needed: value}
  action: {header: action, needed: nothing}             # put (also when blank) or remove
  kind: {header: kind, needed: column}                  # volunteer, student, bank, honorary or other
  first_name: {header: first_name, needed: column, aliases: [Forename, Given name]}
  middle_names: {header: middle_names, needed: nothing, aliases: [Middle name]}
  last_name: {header: last_name, needed: column, aliases: [Surname, Family name]}
  email: {header: email, needed: nothing, aliases: [Email address]}
  date_of_birth: {header: birth_date, needed: nothing, aliases: [Date of birth, DOB]}
  start: {header: start, needed: column, aliases: [Start date, First day]}
  end:
    header: end
    needed: nothing
    aliases: [End date, Last day, Leaving date, Finish date, Termination date, Until, Left, Date left]
  organisation_id: {header: organisation_id, needed: nothing}
  position_name: {header: position_name, needed: nothing}
  employer_vpd: {header: employer_vpd, needed: nothing, aliases: [Lead employer VPD]}    # these two make a placement
  employee_number: {header: employee_number, needed: nothing}
  absent_columns: {header: absent_columns, needed: nothing}    # the keys that a request by HTTP left out

# The CSV export of a Totara report on certification completion. Column headings are whatever the report's owner
# typed: give the report these headings, or write yours into a profile that extends it. Such a report tells everything anew
# each time; of its rows those are taken that are new or different, and who is in it no more is told of once.
lms_profile: totara-certification-report
profile_version: "2"
subject: certifications

file:
  encoding: utf-8
  delimiter: ","
  quote: '"'
  further_columns: ignore       # names and the like: never kept

person: vpd-person_id

times:
  zone: Europe/London
  completed_at: ["%d %b %Y at %H:%M", "%d %b %Y", "%d/%m/%Y %H:%M", "%d/%m/%Y", "%Y-%m-%d %H:%M", "%Y-%m-%d", iso]
  expires_on: ["%d %b %Y at %H:%M", "%d %b %Y", "%d/%m/%Y %H:%M", "%d/%m/%Y", "%Y-%m-%d %H:%M", iso]
  window_opens_on: ["%d %b %Y at %H:%M", "%d %b %Y", "%d/%m/%Y %H:%M", "%d/%m/%Y", "%Y-%m-%d %H:%M", iso]

columns:
  user_idnumber: {header: User ID Number, needed: value}
  certification_idnumber: {header: Certification ID Number, needed: value}
  status: {header: Status, needed: nothing}
  renewal: {header: Renewal Status, needed: nothing}
  completed_at: {header: Completion Date, needed: column}
  expires_on: {header: Expiry Date, needed: column}
  window_opens_on: {header: Window Open Date, needed: nothing}
  course_idnumber: {header: Course ID Number, needed: nothing}
  method: {fixed: e-Learning}

# The product's English texts, of both columns; what is not listed of the renewal column says nothing. Of people who are
# not assigned any more it tells where they stood before.
statuses:
  assigned:
    - Assigned
    - Newly assigned
    - In progress
    - Not certified
    - In progress (prior to unassigned from certification)
    - Not certified (prior to unassigned from certification)
  certified:
    - Certified
    - Completed
    - Certified, before window opens
    - Certified (prior to unassigned from certification)
  window-open: [Window open, "Certified, window is open", Due for renewal]
  expired: [Expired, Renewal expired, Expired (prior to unassigned from certification)]

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Everything that the site teaches. The bridge reads it on every poll, so it reads no table of learners.
 */
final class catalogue {
    /**
     * Lists the certifications that have an ID number, and what no mapping can name.
     *
     * @return array records as JSON (see the GraphQL schema)
     */
    public static function list_all(array $input): array {
        global $DB;
        $parts = [];
        foreach ($DB->get_recordset_sql(course_sets::COURSES_SQL . ' ORDER BY 1, 2') as $part) {
            $parts[$part->programid][] = (int) $part->courseid;
        }
        $records = ['certifications' => [], 'unmappable' => []];
        foreach (certifications::all([])['items'] as $item) {
            $records['certifications'][] = $item + ['parts' => array_values(array_filter($parts[$item['id']] ?? []))];
        }
        foreach (self::load_unmappable() as $row) {
            $records['unmappable'][] = [
                'kind' => $row->kind,
                'id' => (int) $row->id,
                'name' => certifications::to_plain_text((string) $row->fullname),
                'idnumber' => (string) $row->idnumber,
                'is_hidden' => !$row->isshown,
            ];
        }
        return ['records' => json_encode($records, JSON_INVALID_UTF8_SUBSTITUTE)];
    }

    /**
     * Returns the id, time of creation and ID number of each certification that has one, as JSON.
     */
    public static function list_idnumbers(): string {
        global $DB;
        $where = "certifid IN (SELECT id FROM {certif}) AND idnumber <> '' AND " . tenant::program_condition('id');
        $records = [];
        foreach ($DB->get_records_select('prog', $where, [], 'id', 'id, timecreated, idnumber') as $row) {
            $records[] = ['id' => (int) $row->id, 'created' => (int) $row->timecreated, 'idnumber' => $row->idnumber];
        }
        return json_encode($records, JSON_INVALID_UTF8_SUBSTITUTE);
    }

    /**
     * Returns SQL that is true if the programme or certification p is shown to those who are assigned to it.
     */
    public static function shown_program_condition(): string {
        $now = time();
        $condition = self::shown_condition('p') . " AND p.available = 1 AND p.availablefrom < $now
            AND (p.availableuntil = 0 OR p.availableuntil > $now)";
        foreach (['programs' => 'p.certifid > 0', 'certifications' => 'p.certifid IS NULL'] as $feature => $others) {
            $condition .= \totara_core\advanced_feature::is_disabled($feature) ? " AND $others" : '';
        }
        return $condition;
    }

    /**
     * Returns SQL that is true if a course or program is visible. With audience visibility, Totara ignores the flag.
     */
    public static function shown_condition(string $alias): string {
        global $CFG;
        return empty($CFG->audiencevisibility) ? "$alias.visible = 1" : "$alias.audiencevisible <> " . COHORT_VISIBLE_NOUSERS;
    }

    /**
     * Returns SQL that is true if c is a course. Workspaces and performance activities share its table.
     */
    public static function course_condition(): string {
        return "c.containertype = 'container_course' AND c.id <> " . SITEID . ' AND ' . tenant::course_condition('c.id');
    }

    /**
     * Returns the courses that are in no certification or programme.
     */
    public static function load_plain_courses(): array {
        global $DB;
        $sql = "SELECT c.id, 'course' AS kind, c.fullname, c.idnumber,
                       CASE WHEN " . self::shown_condition('c') . ' THEN 1 ELSE 0 END AS isshown
                  FROM {course} c
                 WHERE ' . self::course_condition() . '
                       AND NOT EXISTS (SELECT 1 FROM (' . course_sets::COURSES_SQL . ') part WHERE part.courseid = c.id)
              ORDER BY c.id';
        return $DB->get_records_sql($sql);
    }

    private static function load_unmappable(): array {
        global $DB;
        $sql = "SELECT p.id, CASE WHEN p.certifid > 0 THEN 'certification' ELSE 'programme' END AS kind, p.fullname, p.idnumber,
                       CASE WHEN " . self::shown_program_condition() . " THEN 1 ELSE 0 END AS isshown
                  FROM {prog} p
                 WHERE (p.certifid IS NULL OR COALESCE(p.idnumber, '') = '') AND " . tenant::program_condition('p.id') . '
              ORDER BY p.id';
        return array_merge($DB->get_records_sql($sql), self::load_plain_courses());
    }
}

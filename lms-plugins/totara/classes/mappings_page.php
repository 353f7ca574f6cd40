<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Builds the context of the template local_esrbridge/mappings.
 */
final class mappings_page {
    /** A bridge that runs once a night is not late before this. */
    private const LATE_SECONDS = 30 * HOURSECS;

    public static function export(): array {
        global $DB;
        $where = 'certifid > 0 AND ' . tenant::program_condition('id');
        $programs = $DB->get_records_select('prog', $where, [], '', 'id, fullname, idnumber');
        $trusts = [];
        foreach (mappings::list_trusts() as $trust) {
            if ($trust->is_visible()) {
                $trusts[] = self::export_trust($trust, $programs);
            }
        }
        return ['trusts' => $trusts];
    }

    private static function export_trust(trust $trust, array $programs): array {
        $rows = [];
        foreach ($trust->mappings ?? [] as $mapping) {
            $program = $programs[$mapping->id] ?? null;
            $rows[] = [
                'name' => $program ? certifications::to_plain_text((string) $program->fullname) : $mapping->key,
                'url' => $program ? (new \moodle_url('/totara/program/edit.php', ['id' => $program->id]))->out(false) : '',
                'lacksidnumber' => $program && (string) $program->idnumber === '',
                'title' => $mapping->title,
                'competence' => $mapping->competence,
                'limits' => mapping_text::describe_limits($mapping) ?: get_string('mappingboth', 'local_esrbridge'),
            ];
        }
        \core_collator::asort_array_of_arrays_by_key($rows, 'name');
        return [
            'heading' => get_string('trust', 'local_esrbridge', $trust->vpd),
            'called' => get_string('lastcalled', 'local_esrbridge', userdate($trust->timecalled)),
            'islate' => $trust->timecalled < time() - self::LATE_SECONDS,
            'issent' => $trust->mappings !== null,
            'console' => $trust->console,
            'hasrows' => (bool) $rows,
            'rows' => array_values($rows),
        ];
    }
}

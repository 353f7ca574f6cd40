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
        foreach ($trust->mappings ?? [] as $index => $mapping) {
            $row = self::export_row($trust, $mapping, $programs[$mapping->id] ?? null);
            // What is out of use has one row, however its mappings were wound down.
            $key = $row['isinuse'] ? $index : "certification $mapping->key";
            foreach (isset($rows[$key]) ? ['titles', 'competences'] : [] as $name) {
                $row[$name] = array_values(array_unique(array_merge($rows[$key][$name], $row[$name])));
            }
            $rows[$key] = $row;
        }
        \core_collator::asort_array_of_arrays_by_key($rows, 'name');
        return [
            'heading' => get_string('trust', 'local_esrbridge', $trust->vpd),
            'called' => get_string('lastcalled', 'local_esrbridge', userdate($trust->timecalled)),
            'islate' => $trust->timecalled < time() - self::LATE_SECONDS,
            'issent' => $trust->mappings !== null,
            'console' => $trust->console,
            'hasquestions' => (bool) $trust->questions,
            'questions' => array_column($trust->questions, 'text'),
            'hasrows' => (bool) $rows,
            'rows' => array_values($rows),
        ];
    }

    private static function export_row(trust $trust, \stdClass $mapping, ?\stdClass $program): array {
        $state = mapping_text::describe_state($trust, $mapping, !$program && $mapping->waslisted);
        $isinuse = $state === '';
        $lacksidnumber = $isinuse && $program && (string) $program->idnumber === '';
        $limits = mapping_text::describe_limits($mapping) ?: get_string('mappingboth', 'local_esrbridge');
        $isexchanged = $program && !$lacksidnumber;
        return [
            'name' => $program ? certifications::to_plain_text((string) $program->fullname) : ($mapping->name ?: $mapping->key),
            'url' => $program ? (new \moodle_url('/totara/program/edit.php', ['id' => $program->id]))->out(false) : '',
            'isinuse' => $isinuse,
            'ismissing' => $isinuse && !$program,
            'lacksidnumber' => $lacksidnumber,
            'titles' => [$mapping->title],
            'competences' => [$mapping->competence],
            'limits' => $state ?: ($isexchanged ? $limits : get_string('mappingnone', 'local_esrbridge')),
        ];
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

use totara_evidence\models\evidence_item;

/**
 * Stores training that has no certification as evidence, in the same form as Totara's own import.
 *
 * The import creates a new item every time. So an item is first looked up by its reference, and is replaced if its
 * details have changed.
 */
final class evidence {

    /**
     * Adds evidence.
     *
     * @param array $input rows: [{user, reference, name, completed_on, expires_on}]
     * @return array outcomes: added, held or refused
     */
    public static function add(array $input): array {
        return self::each($input, function($users, $rows) {
            $outcomes = $batch = [];
            foreach ($rows as $place => $row) {
                $name = self::name($row);
                $held = self::held($users[$place]->id, $row['reference']);
                $same = array_filter($held, function($one) use ($name) {
                    return strpos($one->name, $name) !== false;
                });
                if ($same || !clock::midnight($row['completed_on'])) {
                    $outcomes[$place] = $same ? completions::outcome('held') : completions::outcome('refused', 'date-invalid');
                    continue;
                }
                self::delete($held);
                $batch[$place] = [
                    'username' => $users[$place]->username,
                    'certificationshortname' => $name,
                    'certificationidnumber' => self::idnumber($row['reference']),
                    'completiondate' => $row['completed_on'],
                    'duedate' => '',
                ];
            }
            foreach (import::each($batch, true) as $place => $code) {
                $outcomes[$place] = $code ? completions::outcome('refused', $code) : completions::outcome('added');
            }
            return $outcomes;
        });
    }

    /**
     * Withdraws evidence by its reference.
     *
     * @param array $input rows: [{user, reference}]
     * @return array outcomes: withdrawn, absent or refused
     */
    public static function withdraw(array $input): array {
        return self::each($input, function($users, $rows) {
            $outcomes = [];
            foreach ($rows as $place => $row) {
                $held = self::held($users[$place]->id, $row['reference']);
                self::delete($held);
                $outcomes[$place] = completions::outcome($held ? 'withdrawn' : 'absent');
            }
            return $outcomes;
        });
    }

    /**
     * Runs the callback for the rows whose user exists. Users and rows are keyed by row index.
     */
    private static function each(array $input, callable $work): array {
        $rows = operations::rows($input, ['user', 'reference', 'name', 'completed_on', 'expires_on']);
        return operations::alone('import', function() use ($rows, $work) {
            $people = people::by_idnumber(array_column($rows, 'user'));
            $users = $outcomes = [];
            foreach ($rows as $place => $row) {
                if (isset($people[$row['user']])) {
                    $users[$place] = $people[$row['user']];
                } else {
                    $outcomes[$place] = completions::outcome('refused', 'unknown-account');
                }
            }
            $outcomes += $work($users, array_intersect_key($rows, $users));
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    /**
     * The import has no expiry field, so the expiry date goes into the name.
     */
    private static function name(array $row): string {
        $until = $row['expires_on'] === '' ? '' : " (until {$row['expires_on']})";
        return \core_text::substr($row['name'], 0, 255 - \core_text::strlen($until)) . $until;
    }

    private static function idnumber(string $reference): string {
        return \core_text::substr('ESR-' . $reference, 0, 100);
    }

    private static function held(int $userid, string $reference): array {
        global $DB;
        $data = $DB->sql_compare_text('d.data', 255);
        $sql = "SELECT i.id, i.name
                  FROM {totara_evidence_item} i
                  JOIN {totara_evidence_type_info_data} d ON d.evidenceid = i.id
                  JOIN {totara_evidence_type_info_field} f ON f.id = d.fieldid AND f.shortname = 'certificationidnumber'
                 WHERE i.user_id = ? AND i.imported = 1 AND $data = ?";
        return $DB->get_records_sql($sql, [$userid, self::idnumber($reference)]);
    }

    private static function delete(array $items): void {
        foreach ($items as $one) {
            evidence_item::load_by_id($one->id)->delete();
        }
    }
}

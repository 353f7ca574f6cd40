<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

use totara_evidence\models\evidence_item;

/**
 * Stores training that has no certification as evidence, in the same form as Totara's own import.
 *
 * An item is looked up by its reference, and is replaced if its details have changed.
 * The plugin's table names the items that should exist, which shows when a person deletes one.
 */
final class evidence {

    const TABLE = 'local_esrbridge_evidence';

    const PREFIX = 'ESR-';

    private const MAX_ITEM_NAME_LENGTH = 1024;

    /**
     * Adds evidence.
     *
     * @param array $input rows: [{user, reference, name, completed_on, expires_on}]
     * @return array outcomes: added, held or refused
     */
    public static function add(array $input): array {
        return self::process_rows($input, function($users, $rows) {
            $outcomes = $batch = [];
            $items = self::load_items(array_column($users, 'id'));
            foreach ($rows as $index => $row) {
                $name = new evidence_name($row['name'], $row['expires_on']);
                $idnumber = self::format_idnumber($row['reference']);
                $existing = $items[$users[$index]->id][$idnumber] ?? [];
                $matching = array_filter($existing, function($item) use ($name, $row) {
                    return $name->matches($item->shortname) && clock::day((int) $item->timecompleted) === $row['completed_on'];
                });
                if (!clock::midnight($row['completed_on'])) {
                    $outcomes[$index] = operations::outcome('refused', 'date-invalid');
                } else if ($matching) {
                    $outcomes[$index] = operations::outcome('held');
                } else {
                    self::delete($users[$index]->id, $idnumber, $items);
                    $batch[$index] = (object) ['userid' => $users[$index]->id, 'fields' => [
                        'certificationshortname' => $name->format_for_storage(),
                        'certificationidnumber' => $idnumber,
                        'completiondate' => (string) max(0, clock::midnight($row['completed_on'])),
                    ]];
                }
            }
            return $outcomes + operations::write_atomically($batch, [self::class, 'create_items']);
        });
    }

    /**
     * Creates items of the type that Totara's import uses. The import itself can take only one batch a second.
     *
     * @param \stdClass[] $items userid, and fields by short name
     */
    public static function create_items(array $items): array {
        global $DB, $USER;
        $typeid = $DB->get_field('totara_evidence_type', 'id', ['idnumber' => 'certificationcompletionimport'], MUST_EXIST);
        $fieldids = $DB->get_records_menu('totara_evidence_type_info_field', ['typeid' => $typeid], '', 'shortname, id');
        $values = [];
        foreach ($items as $item) {
            $source = $item->fields['certificationshortname'] === '' ? 'idnumber' : 'shortname';
            $name = get_string("evidence_{$source}_certification", 'totara_completionimport', $item->fields["certification$source"]);
            $name = \core_text::substr($name, 0, self::MAX_ITEM_NAME_LENGTH);
            $id = $DB->insert_record('totara_evidence_item', [
                'typeid' => $typeid, 'name' => $name, 'user_id' => $item->userid, 'status' => evidence_item::STATUS_ACTIVE,
                'imported' => 1, 'created_by' => $USER->id, 'modified_by' => $USER->id, 'created_at' => time(), 'modified_at' => time(),
            ]);
            foreach ($item->fields as $shortname => $data) {
                $values[] = ['evidenceid' => $id, 'fieldid' => $fieldids[$shortname], 'data' => clean_param($data, PARAM_TEXT)];
            }
        }
        $DB->insert_records('totara_evidence_type_info_data', $values);
        $stored = self::load_items(array_column($items, 'userid'));
        self::register($stored);
        reasons::forget_evidence($stored);
        return array_fill_keys(array_keys($items), operations::outcome('added'));
    }

    /**
     * Withdraws evidence by its reference.
     *
     * @param array $input rows: [{user, reference, reason}]
     * @return array outcomes: withdrawn, absent or refused
     */
    public static function withdraw(array $input): array {
        return self::process_rows($input, function($users, $rows) {
            $outcomes = [];
            $items = self::load_items(array_column($users, 'id'));
            foreach ($rows as $index => $row) {
                $userid = $users[$index]->id;
                $idnumber = self::format_idnumber($row['reference']);
                $item = $items[$userid][$idnumber][0] ?? null;
                self::delete($userid, $idnumber, $items);
                if ($item) {
                    reasons::save_for_evidence($userid, $idnumber, $item, $row['reason']);
                }
                $outcomes[$index] = operations::outcome($item ? 'withdrawn' : 'absent');
            }
            return $outcomes;
        });
    }

    /**
     * Returns the listing's records for the bridge's evidence, with a marker for each item that a person deleted.
     *
     * @param \stdClass[] $users id and personkey, by id
     */
    public static function list_records(array $users): array {
        global $DB;
        $items = self::load_items(array_keys($users));
        self::register($items);
        $records = [];
        foreach ($DB->get_records_list(self::TABLE, 'userid', array_keys($users), 'id') as $row) {
            $item = $items[$row->userid][$row->idnumber][0] ?? null;
            $expires = $item ? evidence_name::parse($item->shortname)->expires : '';
            $records[] = [
                $users[$row->userid]->personkey, 'evidence', (string) substr($row->idnumber, strlen(self::PREFIX)),
                clock::day((int) ($item ?? $row)->timecompleted), $expires, 'bridge', !$item, '',
            ];
        }
        return $records;
    }

    /**
     * Runs the callback for the rows whose user exists. Users and rows are keyed by row index.
     */
    private static function process_rows(array $input, callable $callback): array {
        $rows = operations::rows($input, ['user', 'reference', 'name', 'completed_on', 'expires_on', 'reason']);
        return operations::run_locked(function() use ($rows, $callback) {
            $people = people::by_key(array_column($rows, 'user'));
            $users = $outcomes = [];
            foreach ($rows as $index => $row) {
                if (isset($people[$row['user']])) {
                    $users[$index] = $people[$row['user']];
                } else {
                    $outcomes[$index] = operations::outcome('refused', 'unknown-account');
                }
            }
            $outcomes += $callback($users, array_intersect_key($rows, $users));
            ksort($outcomes);
            return ['outcomes' => array_values($outcomes)];
        });
    }

    private static function format_idnumber(string $reference): string {
        return \core_text::substr(self::PREFIX . $reference, 0, 100);
    }

    /**
     * Returns lists of the bridge's items (id, shortname, timecompleted), by user id and ID number.
     */
    public static function load_items(array $userids): array {
        global $DB;
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal(array_values(array_unique($userids)));
        $sql = "SELECT i.id, i.user_id, f.shortname, d.data
                  FROM {totara_evidence_item} i
                  JOIN {totara_evidence_type_info_data} d ON d.evidenceid = i.id
                  JOIN {totara_evidence_type_info_field} f ON f.id = d.fieldid
                 WHERE i.user_id $in AND i.imported = 1
                       AND f.shortname IN ('certificationidnumber', 'certificationshortname', 'completiondate')";
        $fields = [];
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            $fields[$row->id]['userid'] = $row->user_id;
            $fields[$row->id][$row->shortname] = (string) $row->data;
        }
        $items = [];
        foreach ($fields as $id => $values) {
            if (strpos($values['certificationidnumber'] ?? '', self::PREFIX) === 0) {
                $items[$values['userid']][$values['certificationidnumber']][] = (object) [
                    'id' => $id,
                    'shortname' => $values['certificationshortname'] ?? '',
                    'timecompleted' => (int) ($values['completiondate'] ?? 0),
                ];
            }
        }
        return $items;
    }

    /**
     * Adds items to the plugin's table, including any that an earlier installation wrote.
     */
    private static function register(array $items): void {
        global $DB;
        foreach ($DB->get_records_list(self::TABLE, 'userid', array_keys($items)) as $row) {
            unset($items[$row->userid][$row->idnumber]);
        }
        $rows = [];
        foreach ($items as $userid => $useritems) {
            foreach ($useritems as $idnumber => [$item]) {
                $rows[] = ['userid' => $userid, 'idnumber' => $idnumber, 'timecompleted' => $item->timecompleted];
            }
        }
        comparison::replace_rows(self::TABLE, [], $rows);
    }

    /**
     * Deletes a user's items with an ID number, also from the loaded items.
     */
    private static function delete(int $userid, string $idnumber, array &$items): void {
        global $DB;
        $existing = $items[$userid][$idnumber] ?? [];
        unset($items[$userid][$idnumber]);
        $DB->delete_records(self::TABLE, ['userid' => $userid, 'idnumber' => $idnumber]); // First, so it is never a marker.
        foreach ($existing as $item) {
            evidence_item::load_by_id($item->id)->delete();
        }
    }
}

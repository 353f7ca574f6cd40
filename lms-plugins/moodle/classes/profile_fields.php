<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge;

/**
 * Reads and writes custom profile fields in bulk. Moodle's own functions drop a wrong value without saying so.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class profile_fields {
    /** @var \stdClass[] The site's fields, by id. */
    private array $fields;

    /**
     * Loads the site's fields.
     */
    public function __construct() {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/user/profile/lib.php');
        $this->fields = $DB->get_records('user_info_field', null, 'id');
    }

    /**
     * Describes the site's fields. A hidden one is shown to nobody but administrators and perhaps its owner.
     *
     * @return array
     */
    public function describe(): array {
        global $CFG;
        $identityfields = explode(',', $CFG->showuseridentity ?? '');
        return array_values(array_map(fn($field) => [
            'shortname' => $field->shortname,
            'datatype' => $field->datatype,
            'hidden' => $field->visible == PROFILE_VISIBLE_NONE
                || ($field->visible == PROFILE_VISIBLE_PRIVATE && !in_array("profile_field_$field->shortname", $identityfields)),
        ], $this->fields));
    }

    /**
     * Returns the stored rows by user id and field id.
     *
     * @param array $userids
     * @return array
     */
    public function load_values(array $userids): array {
        global $DB;
        $values = [];
        foreach ($DB->get_records_list('user_info_data', 'userid', $userids, '', 'id, userid, fieldid, data') as $row) {
            $values[$row->userid][$row->fieldid] = $row;
        }
        return $values;
    }

    /**
     * Describes one user's stored rows, with dates as days.
     *
     * @param array $rows
     * @return array
     */
    public function describe_values(array $rows): array {
        $values = [];
        foreach (array_intersect_key($rows, $this->fields) as $fieldid => $row) {
            $field = $this->fields[$fieldid];
            $value = $field->datatype === 'datetime' ? clock::day((int) $row->data) : $row->data;
            if ($value !== '' && $field->datatype !== 'textarea') {
                $values[] = ['shortname' => $field->shortname, 'value' => $value];
            }
        }
        return $values;
    }

    /**
     * Returns the data that differs from the stored rows, by field id, or the code for why a value cannot be stored.
     *
     * @param array $values shortname and value
     * @param array $rows one user's stored rows
     * @return mixed
     */
    public function find_changes(array $values, array $rows): mixed {
        $fields = array_column($this->fields, null, 'shortname');
        $changes = [];
        foreach ($values as ['shortname' => $shortname, 'value' => $value]) {
            if (!$field = $fields[$shortname] ?? null) {
                return 'field-unknown';
            }
            $empty = in_array($field->datatype, ['datetime', 'checkbox']) ? '0' : '';
            $data = $value === '' ? $empty : ($field->datatype === 'datetime' ? (string) clock::midnight($value) : $value);
            if ($field->datatype === 'datetime' && $value !== '' && !clock::is_day($value)) {
                return 'date-invalid';
            }
            if ($data !== ($rows[$field->id]->data ?? $empty)) {
                if ($value !== '' && $code = self::check_value($field, $value)) {
                    return $code;
                }
                $changes[$field->id] = $data;
            }
        }
        return $changes;
    }

    /**
     * Stores the result of find_changes().
     *
     * @param int $userid
     * @param array $changes
     * @param array $rows
     */
    public function save_changes(int $userid, array $changes, array $rows): void {
        global $DB;
        foreach ($changes as $fieldid => $data) {
            if (isset($rows[$fieldid])) {
                $DB->set_field('user_info_data', 'data', $data, ['id' => $rows[$fieldid]->id]);
            } else {
                $DB->insert_record('user_info_data', ['userid' => $userid, 'fieldid' => $fieldid, 'data' => $data], false);
            }
        }
    }

    /**
     * Returns the code for why a field cannot hold a value, or an empty string.
     *
     * @param \stdClass $field
     * @param string $value
     * @return string
     */
    private static function check_value(\stdClass $field, string $value): string {
        $year = (int) $value;
        return match ($field->datatype) {
            'menu' => in_array($value, explode("\n", str_replace("\r", '', $field->param1)), true) ? '' : 'menu-value-unknown',
            'checkbox' => in_array($value, ['0', '1'], true) ? '' : 'checkbox-invalid',
            // The profile form would change a year outside the range the next time that someone saves it.
            'datetime' => $year >= $field->param1 && $year <= $field->param2 ? '' : 'field-not-kept',
            default => '',
        };
    }
}

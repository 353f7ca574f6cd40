<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds accounts by a person's identifiers. User names, e-mail addresses and profile fields ignore case.
 */
final class accounts {

    const MOST = 1000;

    const SHOWN = 'id, idnumber, username, email, firstname, lastname, middlename, auth, suspended, totarasync';

    /**
     * Returns each account that has any of the given keys, without duplicates.
     *
     * @param array $input lists ids, idnumbers, usernames, emails, and fields: [{shortname, values}]
     */
    public static function find(array $input): array {
        global $DB;
        $found = self::among('id', array_map('intval', $input['ids'] ?? []), false)
            + self::among('idnumber', $input['idnumbers'] ?? [], false)
            + self::among('username', $input['usernames'] ?? [], true)
            + self::among('email', $input['emails'] ?? [], true);
        foreach ($input['fields'] ?? [] as $field) {
            $ids = self::with_value($field['shortname'], $field['values']);
            $found += self::among('id', $ids, false);
        }
        ksort($found);
        $found = array_slice($found, 0, self::MOST, true);
        $fields = self::fields(array_keys($found));
        $items = [];
        foreach ($found as $user) {
            $items[] = [
                'id' => (string) $user->id,
                'idnumber' => (string) $user->idnumber,
                'username' => $user->username,
                'email' => $user->email,
                'firstname' => $user->firstname,
                'lastname' => $user->lastname,
                'middlename' => (string) $user->middlename,
                'auth' => $user->auth,
                'suspended' => (bool) $user->suspended,
                'hr_import' => (bool) $user->totarasync,
                'fields' => $fields[$user->id] ?? [],
            ];
        }
        return ['items' => $items];
    }

    private static function among(string $column, array $values, bool $anycase): array {
        global $DB;
        $values = array_filter($values, function($value) {
            return (string) $value !== '';
        });
        if (!$values) {
            return [];
        }
        if ($anycase) {
            $values = array_map('core_text::strtolower', $values);
            $column = "LOWER($column)";
        }
        [$in, $params] = $DB->get_in_or_equal(array_values(array_unique($values)));
        return $DB->get_records_select('user', "deleted = 0 AND $column $in", $params, 'id', self::SHOWN, 0, self::MOST);
    }

    /**
     * Returns the ids of users who have one of the values in a profile field, ignoring spaces.
     */
    private static function with_value(string $shortname, array $values): array {
        global $DB;
        $plain = [];
        foreach ($values as $value) {
            $plain[] = str_replace(' ', '', \core_text::strtolower($value));
        }
        $plain = array_values(array_unique(array_diff($plain, [''])));
        if (!$plain) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($plain);
        $data = $DB->sql_compare_text('d.data', 255);
        $sql = "SELECT d.userid FROM {user_info_data} d JOIN {user_info_field} f ON f.id = d.fieldid
                 WHERE f.shortname = ? AND REPLACE(LOWER($data), ' ', '') $in";
        return $DB->get_fieldset_sql($sql, array_merge([$shortname], $params));
    }

    private static function fields(array $userids): array {
        global $DB;
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT d.id, d.userid, d.data, f.shortname, f.datatype
                  FROM {user_info_data} d JOIN {user_info_field} f ON f.id = d.fieldid
                 WHERE d.userid $in ORDER BY f.id";
        $fields = [];
        foreach ($DB->get_records_sql($sql, $params) as $row) {
            $fields[$row->userid][] = [
                'shortname' => $row->shortname,
                'data' => (string) $row->data,
                'data_type' => $row->datatype,
            ];
        }
        return $fields;
    }
}

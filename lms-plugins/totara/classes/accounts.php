<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds accounts by a person's identifiers. User names, e-mail addresses and profile fields ignore case.
 */
final class accounts {

    const MAX_ACCOUNTS = 1000;

    const COLUMNS = 'id, idnumber, username, email, firstname, lastname, middlename, auth, suspended, totarasync, lastaccess';

    /**
     * Returns each account that has any of the given keys, without duplicates.
     *
     * @param array $input lists ids, idnumbers (keys or own ID numbers), usernames, emails, and fields: [{shortname, values}]
     */
    public static function find(array $input): array {
        global $DB;
        $users = self::select_by('id', array_map('intval', $input['ids'] ?? []), false)
            + self::select_by_key($input['idnumbers'] ?? [])
            + self::select_by('username', $input['usernames'] ?? [], true)
            + self::select_by('email', $input['emails'] ?? [], true);
        foreach ($input['fields'] ?? [] as $field) {
            $ids = self::find_by_field($field['shortname'], $field['values']);
            $users += self::select_by('id', $ids, false);
        }
        ksort($users);
        return ['items' => self::describe(array_slice($users, 0, self::MAX_ACCOUNTS, true))];
    }

    /**
     * Returns the ids of the users who are marked as deleted. Text that is not an id matches nobody.
     *
     * @param array $input ids
     */
    public static function find_deleted(array $input): array {
        global $DB;
        $ids = array_filter(operations::keys($input, 'ids'), [operations::class, 'is_id']);
        [$in, $params] = $DB->get_in_or_equal($ids ?: [0]);
        return ['ids' => array_map('strval', array_keys(people::select("u.deleted = 1 AND u.id $in", $params, 'id, idnumber')))];
    }

    /**
     * Returns users as the bridge expects them, with their profile fields.
     *
     * @param \stdClass[] $users COLUMNS and personkey, by id
     */
    public static function describe(array $users): array {
        $fields = self::load_fields(array_keys($users));
        $counts = self::count_learning(array_keys($users));
        $bookings = lost_bookings::load(array_keys($users));
        $items = [];
        foreach ($users as $user) {
            $items[] = [
                'id' => (string) $user->id,
                'idnumber' => $user->personkey,
                'own_idnumber' => (string) $user->idnumber,
                'last_login' => clock::day((int) $user->lastaccess),
                'learning_records' => (int) ($counts[$user->id] ?? 0),
                'username' => $user->username,
                'email' => $user->email,
                'firstname' => $user->firstname,
                'lastname' => $user->lastname,
                'middlename' => (string) $user->middlename,
                'auth' => $user->auth,
                'suspended' => (bool) $user->suspended,
                'hr_import' => (bool) $user->totarasync,
                'fields' => $fields[$user->id] ?? [],
                'lost_bookings' => $bookings[$user->id] ?? [],
            ];
        }
        return $items;
    }

    private static function select_by(string $column, array $values, bool $anycase): array {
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
        return people::select("deleted = 0 AND $column $in", $params, self::COLUMNS, self::MAX_ACCOUNTS);
    }

    private static function select_by_key(array $keys): array {
        $keys = array_diff(array_map('strval', $keys), ['']);
        if (!$keys) {
            return [];
        }
        [$haskey, $params] = people::key_condition($keys);
        $users = people::select("deleted = 0 AND $haskey", $params, self::COLUMNS, self::MAX_ACCOUNTS);
        return array_filter($users, function($user) use ($keys) {
            return in_array($user->personkey, $keys, true) || in_array($user->idnumber, $keys, true);
        });
    }

    /**
     * Returns the number of courses and certifications that each user has ever completed, by user id.
     */
    private static function count_learning(array $userids): array {
        global $DB;
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $completed = "WHERE userid $in AND timecompleted > 0";
        $sql = "SELECT userid, COUNT(*) AS total
                  FROM (SELECT userid, certifid, 0 AS courseid FROM {certif_completion} $completed
                         UNION SELECT userid, certifid, 0 FROM {certif_completion_history} $completed
                         UNION SELECT userid, 0, course FROM {course_completions} $completed
                         UNION SELECT userid, 0, courseid FROM {course_completion_history} $completed) learning
              GROUP BY userid";
        return $DB->get_records_sql_menu($sql, array_merge($params, $params, $params, $params));
    }

    /**
     * Returns the ids of users who have one of the values in a profile field, ignoring spaces.
     */
    private static function find_by_field(string $shortname, array $values): array {
        global $DB;
        $normalised = [];
        foreach ($values as $value) {
            $normalised[] = str_replace(' ', '', \core_text::strtolower($value));
        }
        $normalised = array_values(array_unique(array_diff($normalised, [''])));
        if (!$normalised) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($normalised);
        $data = $DB->sql_compare_text('d.data', 255);
        $sql = "SELECT d.userid FROM {user_info_data} d JOIN {user_info_field} f ON f.id = d.fieldid
                 WHERE f.shortname = ? AND REPLACE(LOWER($data), ' ', '') $in";
        return $DB->get_fieldset_sql($sql, array_merge([$shortname], $params));
    }

    private static function load_fields(array $userids): array {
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

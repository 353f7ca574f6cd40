<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The operations that the bridge may call, by name. Both entry points (GraphQL and REST) use this class.
 */
final class operations {

    /** The version of the requests and responses. The bridge rejects a version older than it needs. */
    const PROTOCOL = 9;

    const CAPABILITY = 'local/esrbridge:exchange';

    const MAX_ROWS = 500;

    const LOCK_WAIT_SECONDS = 20;

    const ALL = [
        'site' => [site::class, 'describe'],
        'health' => [health::class, 'check'],
        'certifications' => [certifications::class, 'all'],
        'catalogue' => [catalogue::class, 'list_all'],
        'set_mappings' => [mappings::class, 'set'],
        'accounts' => [accounts::class, 'find'],
        'deleted_accounts' => [accounts::class, 'find_deleted'],
        'account_list' => [listing::class, 'list_accounts'],
        'training_list' => [listing::class, 'list_training'],
        'changes' => [feed::class, 'read_changes'],
        'record_completions' => [completions::class, 'record'],
        'withdraw_completions' => [completions::class, 'withdraw'],
        'assignment_list' => [own_assignments::class, 'list_page'],
        'requirement_list' => [requirements::class, 'list_page'],
        'remove_assignments' => [own_assignments::class, 'remove'],
        'add_evidence' => [evidence::class, 'add'],
        'withdraw_evidence' => [evidence::class, 'withdraw'],
        'site_accounts' => [listing::class, 'list_site_accounts'],
        'link_accounts' => [links::class, 'link'],
        'unlink_accounts' => [links::class, 'unlink'],
        'set_idnumbers' => [links::class, 'set_idnumbers'],
        'job_list' => [jobs::class, 'list_jobs'],
        'adopt_jobs' => [jobs::class, 'adopt'],
        'restore_jobs' => [jobs::class, 'restore'],
        'send_login_messages' => [login_messages::class, 'send'],
        'preview_completions' => [completions::class, 'preview'],
    ];

    /**
     * Runs an operation as the current user.
     *
     * @param string $name
     * @param array $input
     * @return array
     */
    public static function run(string $name, array $input): array {
        if (!isset(self::ALL[$name])) {
            throw new \moodle_exception('operationunknown', 'local_esrbridge', '', $name);
        }
        if ($name === 'health' && !empty($input['capabilities']) && !has_capability(self::CAPABILITY, tenant::context())) {
            return health::check_caller($input);
        }
        require_capability(self::CAPABILITY, tenant::context());
        if (isset($input['catalogue']) && $input['catalogue'] !== hash('sha256', catalogue::list_idnumbers())) {
            throw new \moodle_exception('cataloguechanged', 'local_esrbridge');
        }
        mappings::note_call($input);
        \core_php_time_limit::raise(300);
        return call_user_func(self::ALL[$name], $input);
    }

    /**
     * Returns the rows of an input, each with all of its columns as text.
     */
    public static function rows(array $input, array $columns): array {
        $rows = $input['rows'] ?? null;
        if (!is_array($rows) || count($rows) > self::MAX_ROWS) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', 'rows');
        }
        return array_map(function($row) use ($columns) {
            $values = [];
            foreach ($columns as $name) {
                $values[$name] = is_scalar($row[$name] ?? '') ? trim((string) ($row[$name] ?? '')) : '';
            }
            return $values;
        }, array_values($rows));
    }

    /**
     * Returns an input's list of keys, which may be empty.
     */
    public static function keys(array $input, string $name = 'idnumbers'): array {
        $keys = $input[$name] ?? [];
        if (!is_array($keys) || count($keys) > self::MAX_ROWS) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', $name);
        }
        return array_map('strval', array_values($keys));
    }

    public static function is_id($value): bool {
        return (bool) preg_match('/^[1-9]\d{0,17}$/D', (string) $value);
    }

    /**
     * Returns the outcome of one input row.
     */
    public static function outcome(string $outcome, string $code = '', int $expires = 0): array {
        return ['outcome' => $outcome, 'code' => $code, 'expires_on' => clock::day($expires)];
    }

    /**
     * Writes rows in one transaction. If that fails, they are written one by one, so that a bad row blocks no others.
     *
     * @param callable $write takes rows, and returns their outcomes with the same keys
     */
    public static function write_atomically(array $rows, callable $write): array {
        global $DB;
        if (!$rows) {
            return [];
        }
        $transaction = $DB->start_delegated_transaction();
        try {
            $outcomes = $write($rows);
            $transaction->allow_commit();
            return $outcomes;
        } catch (\Throwable $error) {
            $DB->force_transaction_rollback();
        }
        if (count($rows) === 1) {
            return [key($rows) => self::outcome('refused', 'import-failed')];
        }
        $outcomes = [];
        foreach ($rows as $index => $row) {
            $outcomes += self::write_atomically([$index => $row], $write);
        }
        return $outcomes;
    }

    /**
     * Runs a callback under the plugin's lock. Writes and comparisons share it, so neither sees half of the other.
     *
     * @return mixed the callback's result
     */
    public static function run_locked(callable $callback) {
        $lock = \core\lock\lock_config::get_lock_factory('local_esrbridge')->get_lock('import', self::LOCK_WAIT_SECONDS);
        if (!$lock) {
            throw new \moodle_exception('busy', 'local_esrbridge');
        }
        try {
            return $callback();
        } finally {
            $lock->release();
        }
    }
}

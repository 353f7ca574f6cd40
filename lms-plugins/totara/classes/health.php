<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds what is wrong with the site but stops no call to the plugin. The bridge's docs/reference/lms-totara.md explains each code.
 */
final class health {
    /** The tasks that assign people, certify them, open windows and expire certifications. */
    private const TASKS = [
        '\local_esrbridge\task\keep_unfinished_work',
        '\totara_certification\task\update_certification_task',
        '\totara_program\task\completions_task',
        '\totara_program\task\user_assignments_task',
    ];

    private const MAX_CRON_PAUSE_SECONDS = DAYSECS;

    /**
     * Returns the site's problems, each as a code and the task, capability or certification concerned.
     *
     * @param array $input capabilities: those that the bridge needs with its settings; prefix: of its users' keys
     */
    public static function check(array $input): array {
        global $CFG;
        $subjects = self::check_tasks() + self::check_certifications() + [
            'capability-missing' => array_filter((array) ($input['capabilities'] ?? []), [self::class, 'is_missing']),
            'exception-unresolved' => isset($input['prefix']) ? self::find_exceptions((string) $input['prefix']) : [],
            'completion-tracking-off' => empty($CFG->enablecompletion) ? [''] : [],
        ];
        $problems = [];
        foreach ($subjects as $code => $names) {
            foreach ($names as $name) {
                $problems[] = ['code' => $code, 'subject' => (string) $name];
            }
        }
        return ['problems' => $problems];
    }

    /**
     * Tells a caller that may not use the plugin which capabilities it lacks itself, and nothing about the site.
     *
     * @param array $input capabilities, as for check()
     */
    public static function check_caller(array $input): array {
        $missing = array_filter(operations::keys($input, 'capabilities'), [self::class, 'is_missing']);
        $problems = [];
        foreach (array_unique(array_merge([operations::CAPABILITY], $missing)) as $name) {
            $problems[] = ['code' => 'capability-missing', 'subject' => $name];
        }
        return ['problems' => $problems];
    }

    private static function check_tasks(): array {
        global $DB;
        $lastrun = (int) $DB->get_field_sql('SELECT MAX(lastruntime) FROM {task_scheduled}');
        $subjects = ['cron-stopped' => $lastrun < time() - self::MAX_CRON_PAUSE_SECONDS ? [''] : []];
        foreach ($DB->get_records_list('task_scheduled', 'classname', self::TASKS, 'classname') as $task) {
            if ($task->disabled || $task->faildelay) {
                $subjects[$task->disabled ? 'task-disabled' : 'task-failing'][] = $task->classname;
            }
        }
        return $subjects;
    }

    private static function check_certifications(): array {
        $subjects = $seen = [];
        foreach (certifications::all([])['items'] as $item) {
            $idnumber = $item['idnumber'];
            if (isset($seen[$idnumber])) {
                $subjects['certification-duplicated'][$idnumber] = $idnumber;
            } else if (!self::can_expire($item['active_period'], $item['window_period'])) {
                $subjects['certification-unusable'][] = $idnumber;
            }
            $seen[$idnumber] = true;
        }
        return $subjects;
    }

    /**
     * Returns the certifications that an exception keeps out of an active user's required learning.
     */
    private static function find_exceptions(string $prefix): array {
        global $DB;
        [$hasprefix, $params] = people::prefix_condition($prefix);
        $isvisible = tenant::user_condition('u.id');
        return $DB->get_fieldset_sql("SELECT DISTINCT p.idnumber
                                        FROM {prog_exception} e
                                        JOIN {prog} p ON p.id = e.programid AND p.certifid > 0 AND p.idnumber <> ''
                                        JOIN {user} u ON u.id = e.userid AND u.suspended = 0 AND u.deleted = 0
                                       WHERE $hasprefix AND $isvisible
                                    ORDER BY p.idnumber", $params);
    }

    /**
     * Totara certifies nobody without an active period, and its task cannot open a window that precedes the completion.
     */
    private static function can_expire(string $active, string $window): bool {
        $now = time();
        $expires = (int) $active > 0 ? strtotime("+$active", $now) : false;
        return $expires && ((int) $window <= 0 || strtotime("-$window", $expires) >= $now);
    }

    private static function is_missing($capability): bool {
        global $CFG;
        $context = tenant::context();
        if ($capability === 'moodle/user:create' && $context->contextlevel != CONTEXT_SYSTEM) {
            return !has_capability('totara/tenant:usercreate', $context);
        }
        $hidessuspension = in_array('suspended', explode(',', $CFG->hiddenuserfields ?? ''), true);
        if ($capability === 'moodle/user:viewhiddendetails' && !$hidessuspension) {
            return false; // The bridge reads no other field that a site can hide.
        }
        return is_string($capability) && get_capability_info($capability) && !has_capability($capability, $context);
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Confines a service account that is a member of a tenant to that tenant. Any other sees the whole site.
 */
final class tenant {

    /**
     * Returns the context in which the service account needs its capabilities.
     */
    public static function context(): \context {
        return self::id() ? \context_tenant::instance(self::id()) : \context_system::instance();
    }

    /**
     * Returns SQL that is true if a column has the id of a member of the tenant.
     */
    public static function user_condition(string $column): string {
        return self::id() ? "$column IN (SELECT id FROM {user} WHERE tenantid = " . self::id() . ')' : '1 = 1';
    }

    /**
     * Returns SQL that is true for the tenant's own programs, and for shared ones unless tenants are isolated.
     */
    public static function program_condition(string $column): string {
        return self::context_condition($column, CONTEXT_PROGRAM);
    }

    /**
     * Returns the same for courses.
     */
    public static function course_condition(string $column): string {
        return self::context_condition($column, CONTEXT_COURSE);
    }

    private static function context_condition(string $column, int $level): string {
        global $CFG;
        if (!self::id()) {
            return '1 = 1';
        }
        $visible = 'tenantid = ' . self::id() . (empty($CFG->tenantsisolated) ? ' OR tenantid IS NULL' : '');
        return "$column IN (SELECT instanceid FROM {context} WHERE contextlevel = $level AND ($visible))";
    }

    /**
     * Returns the current user's tenant, or 0.
     */
    public static function id(): int {
        global $CFG, $USER;
        return empty($CFG->tenantsenabled) ? 0 : (int) ($USER->tenantid ?? 0);
    }
}

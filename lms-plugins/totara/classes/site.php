<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Reports the plugin's version and permissions.
 */
final class site {

    public static function describe(array $input): array {
        global $CFG;
        return [
            'protocol' => operations::PROTOCOL,
            'plugin' => (string) get_config('local_esrbridge', 'version'),
            'totara' => (string) ($CFG->totara_version ?? ''),
            'time_zone' => clock::zone()->getName(),
            'lacks' => self::lacks(),
            'idnumbers' => catalogue::list_idnumbers(),
        ];
    }

    /**
     * Returns the codes of problems that stop the plugin working. The bridge's docs/reference/lms-codes.md explains each.
     */
    private static function lacks(): array {
        $lacks = [];
        $enabled = class_exists('\totara_core\advanced_feature') ? ['\totara_core\advanced_feature', 'is_enabled'] : null;
        if ($enabled && !$enabled('certifications')) {
            $lacks[] = 'certifications-off';
        }
        if ($enabled && !$enabled('evidence')) {
            $lacks[] = 'evidence-off';
        }
        if (!has_capability('totara/evidence:manageanyevidenceonothers', tenant::context())) {
            $lacks[] = 'evidence-refused';
        }
        return $lacks;
    }
}

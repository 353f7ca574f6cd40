<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Stores each trust's list of mappings, and when it last called, in the plugin's settings.
 *
 * A setting's name has the service account's tenant, so that no tenant can replace another's list.
 */
final class mappings {
    /** Needed in the system context to see every mapping. */
    public const CAPABILITY = 'totara/certification:configurecertification';

    /** Each change of a setting empties the cache of the plugin's settings. */
    private const CALL_PRECISION_SECONDS = MINSECS;

    private const TEXTS = ['key', 'competence', 'title', 'direction', 'starts', 'until', 'subject', 'name', 'state'];

    /**
     * Replaces a trust's list.
     *
     * @param array $input prefix, and content as JSON (see the GraphQL schema)
     */
    public static function set(array $input): array {
        $suffix = self::to_suffix($input);
        $content = self::read_text($input, 'content');
        $sent = json_decode($content, true);
        if ($suffix === '' || !is_array($sent['mappings'] ?? null)) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', $suffix === '' ? 'prefix' : 'content');
        }
        $console = self::read_text($sent, 'console');
        $list = [
            'digest' => hash('sha256', $content),
            'console' => preg_match('~^https?://~', $console) ? clean_param($console, PARAM_URL) : '',
            'mappings' => array_map([self::class, 'read_mapping'], array_values($sent['mappings'])),
            'questions' => array_map([self::class, 'read_question'], self::read_list($sent, 'questions')),
        ];
        set_config("mappings_$suffix", json_encode($list), 'local_esrbridge');
        return ['outcomes' => [operations::outcome('updated')]];
    }

    /**
     * Returns the digest of the list for an input's prefix, or an empty text if there is none.
     */
    public static function get_digest(array $input): string {
        return self::load($input)->digest ?? '';
    }

    /**
     * Returns the list for an input's prefix, if there is one.
     */
    public static function load(array $input): ?\stdClass {
        return json_decode((string) get_config('local_esrbridge', 'mappings_' . self::to_suffix($input)));
    }

    /**
     * Notes the time of a call whose input has a trust's prefix.
     */
    public static function note_call(array $input): void {
        $suffix = self::to_suffix($input);
        if ($suffix !== '' && abs(time() - get_config('local_esrbridge', "timecalled_$suffix")) >= self::CALL_PRECISION_SECONDS) {
            set_config("timecalled_$suffix", time(), 'local_esrbridge');
        }
    }

    /**
     * Returns every trust that has called, in the order of their VPDs.
     *
     * @return trust[]
     */
    public static function list_trusts(): array {
        $settings = (array) get_config('local_esrbridge');
        ksort($settings);
        $trusts = [];
        foreach ($settings as $name => $timecalled) {
            if (preg_match('/^timecalled_((\d+)_(\d+))$/D', $name, $parts)) {
                [, $suffix, $vpd, $tenantid] = $parts;
                $trusts[] = new trust($vpd, (int) $tenantid, (int) $timecalled, json_decode($settings["mappings_$suffix"] ?? ''));
            }
        }
        return $trusts;
    }

    private static function read_mapping($sent): array {
        $mapping = ['id' => (int) self::read_text($sent, 'id') ?: self::find_unlisted($sent)];
        foreach (self::TEXTS as $name) {
            $mapping[$name] = self::read_text($sent, $name);
        }
        $mapping['waslisted'] = $mapping['id'] || self::read_text($sent, 'unlisted_id');
        $mapping['successors'] = array_values(array_filter(self::read_list($sent, 'successors'), 'is_string'));
        return $mapping;
    }

    private static function read_question($sent): array {
        $ids = array_map('intval', self::read_list($sent, 'ids'));
        return ['text' => self::read_text($sent, 'text'), 'entry' => self::read_text($sent, 'entry'), 'ids' => $ids];
    }

    private static function read_list($sent, string $name): array {
        return is_array($sent[$name] ?? null) ? array_values($sent[$name]) : [];
    }

    /**
     * Returns the id of a mapped certification that the bridge no longer finds although it is still here, or 0.
     */
    private static function find_unlisted($sent): int {
        global $DB;
        $id = (int) self::read_text($sent, 'unlisted_id');
        $created = (int) self::read_text($sent, 'unlisted_created');
        return $id && $DB->record_exists('prog', ['id' => $id, 'timecreated' => $created]) ? $id : 0;
    }

    private static function read_text($sent, string $name): string {
        return is_scalar($sent[$name] ?? null) ? (string) $sent[$name] : '';
    }

    /**
     * Returns the end of a trust's settings' names, or an empty text unless the input has a prefix such as "999-".
     */
    private static function to_suffix(array $input): string {
        return preg_match('/^(\d{3,4})-$/D', self::read_text($input, 'prefix'), $parts) ? $parts[1] . '_' . tenant::id() : '';
    }
}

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
 * Stores each trust's list of mappings in the plugin's settings. It only decides what pages and reminders say.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class mappings {
    /** @var int A trust that has not read the feed for this long has left the site, and its list is not shown. */
    private const MAX_SILENCE_SECONDS = 30 * DAYSECS;

    /** @var string[] The values of a mapping, besides its course's id. */
    private const TEXTS = ['key', 'competence', 'title', 'direction', 'starts', 'until', 'name', 'state'];

    /** @var string[] The states of a course that nobody is asked to take any more. */
    private const RETIRED_STATES = ['replaced', 'ended'];

    /**
     * Replaces a trust's list.
     *
     * @param string $prefix the start of the trust's keys
     * @param string $content JSON, as the external function describes it
     */
    public static function save(string $prefix, string $content): void {
        $vpd = self::to_vpd($prefix);
        $sent = json_decode($content, true);
        if ($vpd === '' || !is_array($sent['mappings'] ?? null)) {
            throw new \invalid_parameter_exception('Not the prefix and the mappings of a trust');
        }
        $console = self::read_text($sent, 'console');
        $list = [
            'digest' => hash('sha256', $content),
            'console' => preg_match('~^https?://~', $console) ? clean_param($console, PARAM_URL) : '',
            'mappings' => array_map(self::read_mapping(...), array_values($sent['mappings'])),
            'questions' => array_map(self::read_question(...), self::read_list($sent, 'questions')),
        ];
        set_config("mappings_$vpd", json_encode($list), 'local_esrbridge');
        set_config("timecalled_$vpd", time(), 'local_esrbridge');
    }

    /**
     * Notes that a trust is reading the feed, and returns the digest of its list, which is empty if it has sent none.
     *
     * @param string $prefix
     * @return string
     */
    public static function note_read(string $prefix): string {
        $vpd = self::to_vpd($prefix);
        $list = json_decode((string) get_config('local_esrbridge', "mappings_$vpd"));
        if (!$list) {
            return '';
        }
        // Each change of a setting empties the cache that course pages rely on.
        if (get_config('local_esrbridge', "timecalled_$vpd") < time() - DAYSECS) {
            set_config("timecalled_$vpd", time(), 'local_esrbridge');
        }
        return $list->digest;
    }

    /**
     * Returns the lists that name a course, each with only that course's mappings and questions. Cached settings need no query.
     *
     * @param int $courseid
     * @return \stdClass[] console, mappings, questions and names (of all mapped courses, by key), by the trust's VPD
     */
    public static function list_for_course(int $courseid): array {
        $settings = (array) get_config('local_esrbridge');
        $lists = [];
        foreach (preg_grep('/^mappings_\d+$/D', array_keys($settings)) as $name) {
            $vpd = substr($name, strlen('mappings_'));
            $list = json_decode($settings[$name]);
            $list->names = array_column($list->mappings, 'name', 'key');
            $list->mappings = array_filter($list->mappings, fn($mapping) => $mapping->id === $courseid);
            $isconcerned = fn($question) => in_array($courseid, $question->ids, true) || $question->entry === "course:$courseid";
            $list->questions = array_filter($list->questions, $isconcerned);
            $isactive = ($settings["timecalled_$vpd"] ?? 0) > time() - self::MAX_SILENCE_SECONDS;
            if (($list->mappings || $list->questions) && $isactive) {
                $lists[$vpd] = $list;
            }
        }
        ksort($lists);
        return $lists;
    }

    /**
     * Returns whether every trust that maps a course says that it has been replaced or has ended.
     *
     * @param int $courseid
     * @return bool
     */
    public static function is_retired(int $courseid): bool {
        $mappings = array_merge([], ...array_column(self::list_for_course($courseid), 'mappings'));
        $states = array_column($mappings, 'state');
        return $states && !array_diff($states, self::RETIRED_STATES);
    }

    /**
     * Returns a mapping with exactly the known values.
     *
     * @param mixed $sent
     * @return array
     */
    private static function read_mapping(mixed $sent): array {
        $mapping = ['id' => (int) self::read_text($sent, 'id')];
        foreach (self::TEXTS as $name) {
            $mapping[$name] = self::read_text($sent, $name);
        }
        return $mapping + ['successors' => array_values(array_filter(self::read_list($sent, 'successors'), 'is_string'))];
    }

    /**
     * Returns a question with exactly the known values.
     *
     * @param mixed $sent
     * @return array
     */
    private static function read_question(mixed $sent): array {
        $ids = array_map('intval', self::read_list($sent, 'ids'));
        return ['text' => self::read_text($sent, 'text'), 'entry' => self::read_text($sent, 'entry'), 'ids' => $ids];
    }

    /**
     * Returns a value of decoded JSON as a list.
     *
     * @param mixed $sent
     * @param string $name
     * @return array
     */
    private static function read_list(mixed $sent, string $name): array {
        return is_array($sent[$name] ?? null) ? array_values($sent[$name]) : [];
    }

    /**
     * Returns a value of decoded JSON as text.
     *
     * @param mixed $sent
     * @param string $name
     * @return string
     */
    private static function read_text(mixed $sent, string $name): string {
        return is_scalar($sent[$name] ?? null) ? (string) $sent[$name] : '';
    }

    /**
     * Returns the VPD in a prefix such as "999-", or an empty text.
     *
     * @param string $prefix
     * @return string
     */
    private static function to_vpd(string $prefix): string {
        return preg_match('/^(\d{3,4})-$/D', $prefix, $parts) ? $parts[1] : '';
    }
}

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
 * A course's archives. One is detached if an activity or grade item of its work is gone, so that it cannot be put back.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_archives {
    /** @var string[] The parts that the course has. */
    private array $parts;

    /**
     * Loads the course's parts, past the cache, which is out of date during a restore.
     *
     * @param int $courseid
     */
    public function __construct(
        /** @var int The course's id. */
        private readonly int $courseid
    ) {
        global $DB;
        $activities = array_map(fn($id) => "cm$id", $DB->get_fieldset('course_modules', 'id', ['course' => $courseid]));
        $items = array_map(fn($id) => "item$id", $DB->get_fieldset('grade_items', 'id', ['courseid' => $courseid]));
        $this->parts = ['course', ...$activities, ...$items];
    }

    /**
     * Yields the resets that are not queued, oldest first. Together they may not fit in memory.
     *
     * @return \Generator
     */
    public function list_resets(): \Generator {
        global $DB;
        $params = [$this->courseid, resets::WAITING, resets::APPROVED];
        foreach ($DB->get_records_select(resets::TABLE, 'courseid = ? AND state NOT IN (?, ?)', $params, 'id', 'id') as $row) {
            yield from $DB->get_records(resets::TABLE, ['id' => $row->id]);
        }
    }

    /**
     * Returns whether the course has a part.
     *
     * @param string $part
     * @return bool
     */
    public function has_part(string $part): bool {
        return in_array($part, $this->parts, true);
    }

    /**
     * Returns whether content has work in a part that the course lacks.
     *
     * @param array $content
     * @return bool
     */
    public function is_detached(array $content): bool {
        return (bool) array_diff(array_keys(array_filter($content, 'array_filter')), $this->parts);
    }

    /**
     * Has the health check look at a course if any of its archives has a part that was deleted.
     *
     * @param int $courseid
     * @param string $part a pattern for LIKE
     */
    public static function watch(int $courseid, string $part = '%'): void {
        global $DB;
        $haspart = 'courseid = ? AND ' . $DB->sql_like('content', '?');
        if ($DB->record_exists_select(resets::TABLE, $haspart, [$courseid, "%\"$part\":%"])) {
            self::get_watched()->set($courseid);
        }
    }

    /**
     * Returns the number of detached archives in each watched course that has any, by course id.
     *
     * @return int[]
     */
    public static function count_detached(): array {
        $counts = [];
        foreach (array_keys(self::get_watched()->load()) as $courseid) {
            $archives = new self($courseid);
            $counts[$courseid] = 0;
            foreach ($archives->list_resets() as $reset) {
                $counts[$courseid] += (int) $archives->is_detached(resets::read_content($reset));
            }
            if (!$counts[$courseid]) {
                self::get_watched()->clear($courseid);
            }
        }
        return array_filter($counts);
    }

    /**
     * Accepts the archives that are detached now. They keep their work, and a later restore still attaches them.
     */
    public static function accept_detached(): void {
        foreach (array_keys(self::get_watched()->load()) as $courseid) {
            self::get_watched()->clear($courseid);
        }
    }

    /**
     * Returns the courses to look at. Reading all archives would make the health check slow.
     *
     * @return course_flags
     */
    private static function get_watched(): course_flags {
        return new course_flags('detached_');
    }
}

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
 * Tells teachers and managers which competences a course is mapped to, and any open question about it.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class mapping_notice {
    /**
     * Returns the notice as HTML, or an empty text if there is nothing to say. The caller decides who may see it.
     *
     * @param int $courseid
     * @return string
     */
    public static function describe(int $courseid): string {
        $lists = mappings::list_for_course($courseid);
        $paragraphs = [self::describe_mappings(array_filter($lists, fn($list) => $list->mappings))];
        foreach ($lists as $list) {
            $link = $list->console ? ' ' . \html_writer::link($list->console, self::get_text('answer')) : '';
            foreach ($list->questions as $question) {
                $paragraphs[] = \html_writer::tag('strong', self::get_text('question', s($question->text))) . $link;
            }
        }
        return implode(\html_writer::empty_tag('br'), array_filter($paragraphs));
    }

    /**
     * Says what a course is mapped to, and what a change to it will do or what has replaced it.
     *
     * @param \stdClass[] $lists by the trust's VPD
     * @return string
     */
    private static function describe_mappings(array $lists): string {
        $competences = $sentences = [];
        foreach ($lists as $vpd => $list) {
            foreach ($list->mappings as $mapping) {
                $competences[] = self::describe_mapping($mapping, count($lists) > 1 ? (string) $vpd : '');
                $sentences[] = self::describe_state($mapping, $list->names);
            }
        }
        if (!$competences) {
            return '';
        }
        return implode(' ', [self::get_text('mapped', implode('; ', array_unique($competences))), ...array_unique($sentences)]);
    }

    /**
     * Says what has replaced a course or, if nothing has, what renaming or deleting it will do.
     *
     * @param \stdClass $mapping
     * @param string[] $names of the mapped courses, by key
     * @return string
     */
    private static function describe_state(\stdClass $mapping, array $names): string {
        if ($mapping->state !== 'replaced') {
            return self::get_text('rename') . ' ' . self::get_text('delete');
        }
        $successors = array_map(fn($key) => s(($names[$key] ?? '') ?: $key), $mapping->successors);
        return self::get_text('replaced', implode(', ', $successors) ?: self::get_text('another'));
    }

    /**
     * Returns a competence's name as HTML, with whatever limits its mapping.
     *
     * @param \stdClass $mapping
     * @param string $vpd empty if only one trust maps the course
     * @return string
     */
    private static function describe_mapping(\stdClass $mapping, string $vpd): string {
        $fortrust = $vpd === '' ? [] : [self::get_text('trust', $vpd)];
        // A replaced course's directions and dates only wind it down.
        $limits = $mapping->state ? [] : array_filter([
            in_array($mapping->direction, ['to-lms', 'to-esr'], true) ? self::get_text($mapping->direction) : '',
            self::describe_day('starts', $mapping->starts),
            self::describe_day('until', $mapping->until),
        ]);
        return implode(', ', [\html_writer::tag('strong', s($mapping->title)), ...$fortrust, ...$limits]);
    }

    /**
     * Describes a mapping's first or last day, if it has one.
     *
     * @param string $name
     * @param string $day
     * @return string
     */
    private static function describe_day(string $name, string $day): string {
        $time = clock::midnight($day);
        return $time ? self::get_text($name, clock::display($time)) : '';
    }

    /**
     * Returns one of the notice's strings.
     *
     * @param string $name
     * @param string|null $value HTML
     * @return string
     */
    private static function get_text(string $name, ?string $value = null): string {
        return get_string("mapping:$name", 'local_esrbridge', $value);
    }
}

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

namespace local_esrbridge\external;

use core_external\external_function_parameters;
use core_external\external_multiple_structure;
use core_external\external_single_structure;
use core_external\external_value;
use local_esrbridge\completions;
use local_esrbridge\courses;
use local_esrbridge\cursor;
use local_esrbridge\evidence;
use local_esrbridge\feed;
use local_esrbridge\listing;
use local_esrbridge\mappings;
use local_esrbridge\requirements;
use local_esrbridge\unmappable;
use local_esrbridge\writes;

/**
 * The functions that read and write training.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class training extends base {
    /**
     * Describes the parameters of list_courses().
     *
     * @return external_function_parameters
     */
    public static function list_courses_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['withunmappable']));
    }

    /**
     * Returns the courses that have an ID number and track completion, and the others if asked.
     *
     * @param bool $withunmappable
     * @return array
     */
    public static function list_courses(bool $withunmappable): array {
        [$withunmappable] = self::begin(__FUNCTION__, func_get_args());
        $mappable = array_map(fn($course) => $course + ['mappable' => true], courses::describe());
        $others = array_map(fn($course) => $course + ['mappable' => false], $withunmappable ? unmappable::describe() : []);
        $digests = courses::digest_activities();
        $parts = unmappable::list_parts();
        $complete = fn($course) => $course + [
            'activities' => $digests[$course['id']] ?? '',
            'parts' => $parts[$course['id']] ?? [],
            'protocol' => site::PROTOCOL, // This spares each read of the feed a check of the whole site.
        ];
        return array_map($complete, [...$mappable, ...$others]);
    }

    /**
     * Describes the result of list_courses().
     *
     * @return external_multiple_structure
     */
    public static function list_courses_returns(): external_multiple_structure {
        return self::rows([
            'id', 'idnumber', 'name', 'period', 'created', 'visible', 'mappable', 'activities', 'protocol',
            'parts' => new external_multiple_structure(new external_value(PARAM_INT, 'Id of a course that this one needs')),
        ]);
    }

    /**
     * Describes the parameters of record_completions().
     *
     * @return external_function_parameters
     */
    public static function record_completions_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'course', 'completed', 'expires']);
    }

    /**
     * Records course completions from ESR.
     *
     * @param array $rows
     * @return array
     */
    public static function record_completions(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => array_map((new completions($rows))->record(...), $rows));
    }

    /**
     * Describes the result of record_completions().
     *
     * @return external_multiple_structure
     */
    public static function record_completions_returns(): external_multiple_structure {
        return self::outcomes(['enrols']);
    }

    /**
     * Describes the parameters of preview_completions().
     *
     * @return external_function_parameters
     */
    public static function preview_completions_parameters(): external_function_parameters {
        return self::record_completions_parameters();
    }

    /**
     * Returns what recording completions would do.
     *
     * @param array $rows
     * @return array
     */
    public static function preview_completions(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => array_map((new completions($rows, true))->record(...), $rows));
    }

    /**
     * Describes the result of preview_completions().
     *
     * @return external_multiple_structure
     */
    public static function preview_completions_returns(): external_multiple_structure {
        return self::outcomes(['enrols', 'emails']);
    }

    /**
     * Describes the parameters of withdraw_completions().
     *
     * @return external_function_parameters
     */
    public static function withdraw_completions_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'course', 'completed']);
    }

    /**
     * Withdraws course completions.
     *
     * @param array $rows
     * @return array
     */
    public static function withdraw_completions(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => array_map((new completions($rows))->withdraw(...), $rows));
    }

    /**
     * Describes the result of withdraw_completions().
     *
     * @return external_multiple_structure
     */
    public static function withdraw_completions_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of add_evidence().
     *
     * @return external_function_parameters
     */
    public static function add_evidence_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'reference', 'name', 'completed', 'expires']);
    }

    /**
     * Records training that completes no course.
     *
     * @param array $rows
     * @return array
     */
    public static function add_evidence(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => evidence::add($rows));
    }

    /**
     * Describes the result of add_evidence().
     *
     * @return external_multiple_structure
     */
    public static function add_evidence_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of withdraw_evidence().
     *
     * @return external_function_parameters
     */
    public static function withdraw_evidence_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'reference']);
    }

    /**
     * Withdraws evidence.
     *
     * @param array $rows
     * @return array
     */
    public static function withdraw_evidence(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => evidence::withdraw($rows));
    }

    /**
     * Describes the result of withdraw_evidence().
     *
     * @return external_multiple_structure
     */
    public static function withdraw_evidence_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of list_requirements().
     *
     * @return external_function_parameters
     */
    public static function list_requirements_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['cursor', 'since']));
    }

    /**
     * Returns a page of users with their enrolments.
     *
     * @param string $cursor
     * @param string $since
     * @return array
     */
    public static function list_requirements(string $cursor, string $since): array {
        [$cursor, $since] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:viewalldetails']);
        return requirements::list_page((int) $cursor, (int) $since);
    }

    /**
     * Describes the result of list_requirements().
     *
     * @return external_single_structure
     */
    public static function list_requirements_returns(): external_single_structure {
        return new external_single_structure(self::values(['records', 'cursor', 'more']));
    }

    /**
     * Describes the parameters of list_training().
     *
     * @return external_function_parameters
     */
    public static function list_training_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['prefix', 'cursor', 'keys' => self::texts('Only these keys')]));
    }

    /**
     * Returns a page of completions, removals and evidence.
     *
     * @param string $prefix
     * @param string $cursor
     * @param array $keys
     * @return array
     */
    public static function list_training(string $prefix, string $cursor, array $keys): array {
        [$prefix, $cursor, $keys] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => listing::list_page($prefix, $keys, (int) $cursor));
    }

    /**
     * Describes the result of list_training().
     *
     * @return external_single_structure
     */
    public static function list_training_returns(): external_single_structure {
        return self::page(['user', 'kind', 'reference', 'completed', 'expires', 'calculated', 'origin', 'removed', 'replaces']);
    }

    /**
     * Describes the parameters of get_changes().
     *
     * @return external_function_parameters
     */
    public static function get_changes_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['prefix', 'cursor', 'withbasis']));
    }

    /**
     * Returns the next page of the change feed.
     *
     * @param string $prefix
     * @param string $cursor
     * @param bool $withbasis
     * @return array
     */
    public static function get_changes(string $prefix, string $cursor, bool $withbasis): array {
        [$prefix, $cursor, $withbasis] = self::begin(__FUNCTION__, func_get_args());
        $page = writes::run_locked(fn() => feed::read($prefix, cursor::parse($cursor), $withbasis));
        return $page + ['mappingsdigest' => mappings::note_read($prefix)];
    }

    /**
     * Describes the result of get_changes().
     *
     * @return external_single_structure
     */
    public static function get_changes_returns(): external_single_structure {
        return self::page(
            [
                'user', 'course', 'status', 'completed', 'expires', 'resets', 'origin', 'replaces', 'relisted', 'basis',
                'uncounted', 'uncountedbasis',
            ],
            ['restarted', 'mappingsdigest']
        );
    }
}

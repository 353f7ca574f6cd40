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
 * Keeps an event on a learner's calendar and timeline for the last valid day of each of their courses.
 * Each is the user's own event, because Moodle loads a course's events for everyone in it. Its instance is the course's id.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class renewal_calendar {
    /** @var array What the plugin's events have in common. */
    private const KEY = ['component' => 'local_esrbridge', 'eventtype' => 'renewal'];

    /** @var int By default, the timeline shows today and this many more days. */
    private const DAYS_SHOWN = 6;

    /** @var int The timeline's button has to fit on a phone. */
    private const MAX_NAME_LENGTH = 32;

    /**
     * Returns the users who have events.
     *
     * @return int[]
     */
    public static function list_users(): array {
        global $DB;
        return $DB->get_fieldset_select('event', 'DISTINCT userid', 'component = :component AND eventtype = :eventtype', self::KEY);
    }

    /**
     * Gives users an event for each of their renewals, and deletes their others.
     *
     * @param array $userids
     * @param array $renewals as renewal_list::load() returns them
     */
    public static function update(array $userids, array $renewals): void {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/calendar/lib.php');
        [$in, $params] = $DB->get_in_or_equal($userids, SQL_PARAMS_NAMED, onemptyitems: 0);
        $where = "component = :component AND eventtype = :eventtype AND userid $in";
        foreach ($DB->get_records_select('event', $where, self::KEY + $params) as $event) {
            $record = $renewals[$event->userid][$event->instance] ?? null;
            unset($renewals[$event->userid][$event->instance]);
            if (!$record) {
                (new \calendar_event($event))->delete();
            } else if ($changes = array_diff_assoc(self::describe($record), (array) $event)) {
                // Moodle's own function would log every open renewal every night.
                $DB->update_record('event', ['id' => $event->id, 'timemodified' => time()] + $changes);
            }
        }
        foreach (array_merge(...array_map(array_values(...), $renewals)) as $record) {
            $values = ['type' => CALENDAR_EVENT_TYPE_ACTION, 'userid' => $record->userid, 'courseid' => 0, 'format' => FORMAT_HTML];
            \calendar_event::create(self::KEY + $values + ['instance' => $record->courseid] + self::describe($record), false);
        }
    }

    /**
     * Returns an event's action. It has no items, which hides the event, if the training has changed since the last night.
     *
     * @param \calendar_event $event
     * @param \core_calendar\action_factory $factory
     * @return \core_calendar\local\event\entities\action_interface
     */
    public static function create_action(
        \calendar_event $event,
        \core_calendar\action_factory $factory
    ): \core_calendar\local\event\entities\action_interface {
        global $DB;
        // Moodle passes on only an activity's instance.
        $courseid = (int) $DB->get_field('event', 'instance', ['id' => $event->id]);
        $record = renewal_list::load([$event->userid], $courseid)[$event->userid][$courseid] ?? null;
        $iscurrent = $record && self::get_deadline($record) == $event->timestart && site_options::is_on(site_options::REMINDERS);
        $name = $record ? shorten_text(renewal_list::get_name($record), self::MAX_NAME_LENGTH) : '';
        $url = new \moodle_url('/course/view.php', ['id' => $courseid]);
        $isopen = $record && ledger::get_site_rules()->get_halfway_time($record) <= time();
        $label = get_string($isopen ? 'calendarrenew' : 'calendaropen', 'local_esrbridge', s($name));
        return $factory->create_instance($label, $url, (int) $iscurrent, true);
    }

    /**
     * Gives the renewals among the timeline's events their name, link, course and day. Moodle does that only for activities.
     *
     * From Moodle 5.3, an event without a course breaks the whole timeline.
     *
     * @param \stdClass[] $events as Moodle has exported them
     */
    public static function complete_events(array $events): void {
        global $DB, $PAGE;
        foreach (array_filter($events, fn($event) => $event->component === self::KEY['component']) as $event) {
            $course = get_course($DB->get_field('event', 'instance', ['id' => $event->id]));
            $related = ['context' => \context_course::instance($course->id)];
            $exporter = new \core_course\external\course_summary_exporter($course, $related);
            $event->course = $exporter->export($PAGE->get_renderer('core_calendar'));
            $event->activityname = $event->name;
            $event->activitystr = get_string('mytraining', 'local_esrbridge');
            $event->url = $event->action->url;
            // The stored time only keeps it in view. The heading is the day in its name, whatever the reader's time zone.
            [$year, $month, $day] = explode('-', clock::day($event->timestart));
            $event->timeusermidnight = make_timestamp($year, $month, $day);
            $event->timesort = make_timestamp($year, $month, $day, 23, 59);
            $event->overdue = $event->timestart + MINSECS <= time();
        }
    }

    /**
     * Returns the values of a record's event that can change.
     *
     * @param \stdClass $record
     * @return array
     */
    private static function describe(\stdClass $record): array {
        $rules = ledger::get_site_rules();
        $name = renewal_list::get_name($record);
        $values = ['course' => $name, 'day' => clock::display($record->timeexpires)];
        $deadline = self::get_deadline($record);
        $link = \html_writer::link(new \moodle_url('/course/view.php', ['id' => $record->courseid]), s($name));
        // An open renewal is kept in the timeline's default view, even once it is overdue. It is shown under the real day.
        $timesort = match (true) {
            $rules->has_expired($record) => clock::add(time(), '0 day') + MINSECS,
            $rules->is_due($record) => min($deadline, clock::add(time(), self::DAYS_SHOWN . ' day') - MINSECS),
            default => $deadline,
        };
        return [
            'name' => get_string($rules->has_expired($record) ? 'calendarexpired' : 'calendardue', 'local_esrbridge', $values),
            'description' => "$link: " . training_page::describe($record),
            'timestart' => $deadline,
            'timesort' => $timesort,
        ];
    }

    /**
     * Returns the last minute in which a record is valid.
     *
     * @param \stdClass $record
     * @return int
     */
    private static function get_deadline(\stdClass $record): int {
        return clock::add($record->timeexpires, '1 day') - MINSECS;
    }
}

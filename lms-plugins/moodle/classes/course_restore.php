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
 * The plugin's part in one restore. What the site still holds takes precedence over what the backup holds.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_restore {
    /** @var int A restore has time to wait for the bridge. */
    private const LOCK_WAIT_SECONDS = 600;

    /** @var self[] The restores that have begun, by id. */
    private static array $running = [];

    /** @var int The course that is restored into. */
    private int $courseid;

    /** @var int The course that was backed up, or 0 if that was on another site. */
    private int $sourceid;

    /** @var bool Whether the backup becomes the course. Moodle adds no criteria or completions to a course with criteria. */
    private bool $iswhole;

    /** @var work_mapping The ids that the restore gives. */
    private work_mapping $mapping;

    /** @var \core\lock\lock|false Keeps the comparison from reading a course that is half restored. */
    private \core\lock\lock|false $lock = false;

    /**
     * Notes the state of the course before anything is restored into it.
     *
     * @param \restore_task $task
     */
    private function __construct(
        /** @var \restore_task Any task of the restore. */
        private readonly \restore_task $task
    ) {
        global $DB;
        $this->courseid = $task->get_courseid();
        $this->sourceid = $task->is_samesite() ? $task->get_old_courseid() : 0;
        $this->mapping = new work_mapping($task);
        $hascriteria = $DB->record_exists('course_completion_criteria', ['course' => $this->courseid]);
        $this->iswhole = $task->get_info()->type === \backup::TYPE_1COURSE && !$hascriteria;
        if ($this->has_training()) {
            // The course may have been emptied already, so the restore goes on even without the lock.
            $this->lock = writes::take_lock(self::LOCK_WAIT_SECONDS);
        }
    }

    /**
     * Begins the plugin's part, unless another task of the restore has.
     *
     * @param \restore_task $task
     */
    public static function begin(\restore_task $task): void {
        self::$running[$task->get_restoreid()] ??= new self($task);
    }

    /**
     * Finishes the plugin's part, unless another task of the restore has.
     *
     * @param \restore_task $task
     */
    public static function finish(\restore_task $task): void {
        $restore = self::$running[$task->get_restoreid()] ?? null;
        unset(self::$running[$task->get_restoreid()]);
        try {
            $restore?->run();
        } finally {
            if ($restore?->lock) {
                $restore->lock->release();
            }
        }
    }

    /**
     * Returns whether the restore brings users' data from or into a course that has records.
     *
     * @return bool
     */
    private function has_training(): bool {
        global $DB;
        if (!$this->task->get_setting_value('users')) {
            return false;
        }
        return is_file($this->task->get_basepath() . course_backup::FILE)
            || $DB->record_exists_select(ledger::TABLE, 'courseid IN (?, ?)', [$this->courseid, $this->sourceid]);
    }

    /**
     * Does the plugin's part, once Moodle has restored everything else.
     */
    private function run(): void {
        $archives = new course_archives($this->courseid);
        if ($this->sourceid) {
            $this->attach_archives($archives);
        }
        if ($this->has_training()) {
            $this->keep_days_of_classes();
        }
        if (!$this->iswhole || !$this->task->get_setting_value('users')) {
            return;
        }
        if ($this->task->get_setting_value('userscompletion')) {
            $this->import_records();
            restored_ledgers::add($this->courseid, $this->sourceid);
        }
        $this->import_archives($archives);
        rebuild_course_cache($this->courseid, true);
        if ($this->lock) {
            restored_ledgers::reconcile();
        }
    }

    /**
     * Attaches the course's archives to the deleted activities that the restore has brought back.
     *
     * @param course_archives $archives
     */
    private function attach_archives(course_archives $archives): void {
        global $DB;
        foreach ($archives->list_resets() as $reset) {
            $old = resets::read_content($reset);
            $new = [];
            $names = [];
            foreach ($old as $part => $tables) {
                $isgone = $part === 'course' ? $this->iswhole : !$archives->has_part($part);
                if ($isgone && $newpart = $this->mapping->find_part($part)) {
                    $names[$part] = $newpart;
                    $new[$newpart] = $this->mapping->attach($tables);
                } else {
                    $new[$part] = $tables;
                }
            }
            if ($new !== $old) {
                $reset->content = json_encode($new, JSON_THROW_ON_ERROR);
                $reset->shifts = self::rename_shifts($reset->shifts, fn($part) => $names[$part] ?? $part);
                $DB->update_record(resets::TABLE, $reset);
            }
        }
    }

    /**
     * Returns a reset's shifts under the new names of their parts.
     *
     * @param string|null $shifts JSON
     * @param callable $rename returns a part's new name, or null if it has none
     * @return string
     */
    private static function rename_shifts(?string $shifts, callable $rename): string {
        $renamed = [];
        foreach (json_decode($shifts ?? '[]', true) as $part => $shift) {
            if ($name = $rename($part)) {
                $renamed[$name] = $shift;
            }
        }
        return json_encode($renamed);
    }

    /**
     * Moves classes with a marked register back to their days. Face-to-face shifts them with the course's start date.
     */
    private function keep_days_of_classes(): void {
        global $DB;
        $offset = $this->mapping->apply_date_offset(1) - 1;
        if (!$offset || !isset($DB->get_tables()['facetoface_signups_status'])) {
            return;
        }
        $sql = "SELECT DISTINCT a.sessionid
                  FROM {backup_ids_temp} b
                  JOIN {facetoface_signups} a ON a.sessionid = b.newitemid
                  JOIN {facetoface_signups_status} t ON t.signupid = a.id AND t.statuscode >= ?
                 WHERE b.backupid = ? AND b.itemname = 'facetoface_session'";
        $movedates = 'UPDATE {facetoface_sessions_dates} SET timestart = timestart - ?, timefinish = timefinish - ?
                       WHERE sessionid = ? AND timestart <> 0';
        $moveregister = 'UPDATE {facetoface_signups_status} SET timecreated = timecreated - ?
                          WHERE signupid IN (SELECT id FROM {facetoface_signups} WHERE sessionid = ?) AND timecreated <> 0';
        foreach ($DB->get_fieldset_sql($sql, [attempts::NO_SHOW, $this->task->get_restoreid()]) as $sessionid) {
            $DB->execute($movedates, [$offset, $offset, $sessionid]);
            $DB->execute($moveregister, [$offset, $sessionid]);
        }
    }

    /**
     * Adds the backup's records of the users who have none in the course.
     */
    private function import_records(): void {
        global $DB;
        $known = array_flip($DB->get_fieldset(ledger::TABLE, 'userid', ['courseid' => $this->courseid]));
        foreach ($this->read_lines('record') as ['record' => $record]) {
            if (!isset($known[$record['userid']])) {
                $DB->insert_record(ledger::TABLE, ['progress' => null] + $record); // It names the backup's activities.
            }
        }
    }

    /**
     * Adds the backup's archives that the course lacks.
     *
     * @param course_archives $archives
     */
    private function import_archives(course_archives $archives): void {
        global $DB;
        $import = new work_import($this->mapping);
        foreach ($this->read_lines('reset') as ['reset' => $reset, 'settings' => $settings]) {
            $content = course_backup::select_included($reset['content'], $settings, $this->task);
            $key = array_intersect_key($reset, array_flip(['userid', 'courseid', 'state', 'timecompleted', 'timecreated']));
            $existing = $DB->get_record(resets::TABLE, $key, strictness: IGNORE_MULTIPLE);
            if (!$existing || $this->can_replace($archives, resets::read_content($existing), $content)) {
                $reset['shifts'] = self::rename_shifts($reset['shifts'], $this->mapping->find_part(...));
                writes::run_atomically(fn() => self::save_archive($reset, $import->import($content), $existing ?: null));
            }
        }
        $import->import_files();
        course_archives::watch($this->courseid);
    }

    /**
     * Returns whether an archive is still detached, as after a second restore of one backup, and the backup has all of it.
     *
     * @param course_archives $archives
     * @param array $existing
     * @param array $content the backup's
     * @return bool
     */
    private function can_replace(course_archives $archives, array $existing, array $content): bool {
        $restored = array_filter($content, $this->mapping->find_part(...), ARRAY_FILTER_USE_KEY);
        $countrows = fn($parts) => array_map('count', work::list_rows($parts));
        return $archives->is_detached($existing) && !array_diff_assoc($countrows($existing), $countrows($restored));
    }

    /**
     * Stores an imported archive.
     *
     * @param array $reset its other columns
     * @param array $content
     * @param \stdClass|null $existing the archive that it replaces
     */
    private static function save_archive(array $reset, array $content, ?\stdClass $existing): void {
        global $DB;
        $reset['content'] = json_encode($content, JSON_THROW_ON_ERROR);
        if ($existing) {
            work::discard(resets::read_content($existing));
            $DB->update_record(resets::TABLE, ['id' => $existing->id] + $reset);
        } else {
            $DB->insert_record(resets::TABLE, $reset);
        }
    }

    /**
     * Yields the backup's lines of one kind with this site's user and course, except those of deleted users.
     *
     * @param string $kind
     * @return \Generator
     */
    private function read_lines(string $kind): \Generator {
        global $DB;
        $path = $this->task->get_basepath() . course_backup::FILE;
        foreach (is_file($path) ? new \SplFileObject($path) : [] as $text) {
            $line = json_decode($text ?: '{}', true, flags: JSON_THROW_ON_ERROR);
            $userid = isset($line[$kind]) ? $this->mapping->find_id('user', $line[$kind]['userid']) : 0;
            if ($userid && $DB->record_exists('user', ['id' => $userid, 'deleted' => 0])) {
                $line[$kind] = ['userid' => $userid, 'courseid' => $this->courseid] + $line[$kind];
                yield $line;
            }
        }
    }
}

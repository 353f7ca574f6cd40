<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Stores the completions that records have decided on. Like Totara's own import, it logs each and triggers no event.
 */
final class record_writer {
    private const HISTORY = 'certif_completion_history';

    /** edit_log tells a new completion from an edit by the words "user certified". */
    private const CERTIFIED = 'User certified by ESR Bridge';

    private const ADDED = 'Completion added to history by ESR Bridge';

    private $newhistory = [];
    private $newlog = [];
    private $hascertified = false;

    /**
     * Stores a decision's completion. Call flush() in the same transaction.
     *
     * @param \stdClass $row user, program, time and day
     */
    public function write(\stdClass $row, record $record, \stdClass $decision): void {
        global $DB;
        if ($decision->islatest && $record->current) {
            $this->certify($row, $record, $decision->completion);
            return;
        }
        if ($decision->islatest && $record->latest) {
            $DB->set_field(self::HISTORY, 'unassigned', 0, ['userid' => $row->user->id, 'certifid' => $row->program->certifid]);
        }
        $this->add_history($row, (object) ((array) $decision->completion + ['unassigned' => (int) $decision->islatest]));
    }

    public function flush(): void {
        comparison::replace_rows(self::HISTORY, [], $this->newhistory);
        comparison::replace_rows('prog_completion_log', [], $this->newlog);
        if ($this->hascertified) {
            \totara_program\progress\program_progress_cache::purge_progressinfo_caches();
        }
    }

    private function add_history(\stdClass $row, \stdClass $completion): void {
        $this->newhistory[] = $completion;
        $this->log($row, certif_calculate_completion_history_description($completion, self::ADDED));
    }

    private function log(\stdClass $row, string $description): void {
        global $USER;
        $this->newlog[] = [
            'programid' => $row->program->id, 'userid' => $row->user->id, 'changeuserid' => $USER->id, 'timemodified' => time(),
            'description' => $description,
        ];
    }

    private function certify(\stdClass $row, record $record, \stdClass $completion): void {
        global $DB;
        $current = $record->current;
        $progress = $record->progress;
        if (!$progress) {
            certif_create_completion($row->program->id, $row->user->id);
            [, $progress] = certif_load_completion($row->program->id, $row->user->id);
        }
        // The learner may have completed, or been unassigned, since the batch was loaded.
        if (!$DB->record_exists('certif_completion', ['id' => $current->id, 'timecompleted' => $current->timecompleted])) {
            throw new \moodle_exception('busy', 'local_esrbridge');
        }
        foreach ($record->find_history($row->day) as $stranded) {
            certif_delete_completion_history($stranded->id, 'Completion made current by ESR Bridge');
        }
        if ($current->timecompleted && $record->get_state() != CERTIFCOMPLETIONSTATE_WINDOWOPEN) { // Opening it made a copy.
            copy_certif_completion_to_hist($row->program->certifid, $row->user->id);
        }
        $completion->id = $current->id;
        $progress->status = STATUS_PROGRAM_COMPLETE;
        $progress->timecompleted = $completion->timecompleted;
        $progress->timedue = $completion->timeexpires;
        if (certif_get_completion_errors($completion, $progress)) {
            throw new \moodle_exception('error:updatinginvalidcompletionrecords', 'totara_certification');
        }
        $DB->update_record('certif_completion', $completion);
        $DB->update_record('prog_completion', $progress);
        $this->log($row, certif_calculate_completion_description($completion, $progress, self::CERTIFIED));
        $this->hascertified = true;
    }
}

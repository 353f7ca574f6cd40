<?php
// What administrators do with backups and the recycle bin, and what is left afterwards, for moodle_admin.php.

final class backup_actions {
    public function __construct(private readonly stdClass $course) {
        global $CFG;
        require_once("$CFG->dirroot/backup/util/includes/backup_includes.php");
        require_once("$CFG->dirroot/backup/util/includes/restore_includes.php");
    }

    // Returns the id of the backup's file. Moodle shifts dates only if the course had a start date.
    public function back_up(int ...$settings): int {
        global $DB, $USER;
        $DB->set_field('course', 'startdate', time(), ['id' => $this->course->id, 'startdate' => 0]);
        $options = [backup::FORMAT_MOODLE, backup::INTERACTIVE_NO, backup::MODE_GENERAL, $USER->id];
        $controller = new backup_controller(backup::TYPE_1COURSE, $this->course->id, ...$options);
        foreach ($settings as $name => $value) {
            $controller->get_plan()->get_setting($name)->set_value($value);
        }
        $controller->execute_plan();
        $place = ['contextid' => context_user::instance($USER->id)->id, 'component' => 'user', 'filename' => uniqid() . '.mbz'];
        return get_file_storage()->create_file_from_storedfile($place, $controller->get_results()['backup_destination'])->get_id();
    }

    // Returns the paths of the backup's files that have a text in them.
    public function search(int $backup, string $text): array {
        $folder = new RecursiveDirectoryIterator(make_backup_temp_directory($this->unpack($backup)), FilesystemIterator::SKIP_DOTS);
        $paths = array_keys(iterator_to_array(new RecursiveIteratorIterator($folder)));
        return array_values(array_filter($paths, fn($path) => str_contains(file_get_contents($path), $text)));
    }

    // Returns the id of the course that it restored into.
    public function restore(int $backup, string $how, int $shift = 0, bool $elsewhere = false): int {
        global $CFG, $USER;
        $CFG->siteidentifier .= $elsewhere ? 'another' : '';
        $target = match ($how) {
            'delete' => backup::TARGET_CURRENT_DELETING,
            'merge' => backup::TARGET_CURRENT_ADDING,
            'copy' => backup::TARGET_NEW_COURSE,
        };
        $folder = $this->unpack($backup);
        $id = $how === 'copy' ? restore_dbops::create_new_course('Copy', uniqid(), 1) : $this->course->id;
        $controller = new restore_controller($folder, $id, backup::INTERACTIVE_NO, backup::MODE_GENERAL, $USER->id, $target);
        if ($shift && $how !== 'copy') {
            $controller->get_plan()->get_setting('overwrite_conf')->set_value(true);
        }
        if ($shift) {
            $controller->get_plan()->get_setting('course_startdate')->set_value($this->course->startdate + $shift * DAYSECS);
        }
        $controller->execute_precheck();
        $controller->execute_plan();
        return $id;
    }

    public function hand_over(int $copy, bool $deletes = false): void {
        $deletes ? delete_course($this->course, false) : update_course((object) ['id' => $this->course->id, 'idnumber' => '']);
        update_course((object) ['id' => $copy, 'idnumber' => $this->course->idnumber]);
    }

    public function recycle_course(): void {
        delete_course($this->course, false);
        $bin = new tool_recyclebin\category_bin($this->course->category);
        $bin->restore_item(current($bin->get_items()));
    }

    public function delete_activity(string $name): void {
        course_delete_module(get_activity($this->course, $name)->id);
    }

    public function restore_activities(): void {
        $bin = new tool_recyclebin\course_bin($this->course->id);
        array_map($bin->restore_item(...), $bin->get_items());
    }

    // Adds a question whose responses hold the ids of its choices. It carries no marks.
    public function add_choices(): void {
        global $DB;
        $activity = get_activity($this->course, 'quiz');
        $category = $DB->get_record('question_categories', ['contextid' => $activity->context->id, 'name' => 'Questions']);
        $text = fn($text) => ['text' => $text, 'format' => FORMAT_HTML];
        $fields = ['questiontext', 'generalfeedback', 'correctfeedback', 'partiallycorrectfeedback', 'incorrectfeedback'];
        $texts = array_fill_keys($fields, $text('-'));
        $question = question_bank::get_qtype('multichoice')->save_question((object) ['qtype' => 'multichoice'], (object) ($texts + [
            'category' => "$category->id,$category->contextid", 'name' => 'Way out', 'answer' => [$text('Stairs'), $text('Lift')],
            'fraction' => [1, 0], 'feedback' => [$text(''), $text('')], 'single' => 1, 'shuffleanswers' => 0,
            'answernumbering' => 'abc', 'showstandardinstruction' => 0, 'defaultmark' => 1, 'penalty' => 1,
        ]));
        quiz_add_quiz_question($question->id, $DB->get_record('quiz', ['id' => $activity->instance]), 0, 0);
    }

    public function attach_files(): void {
        global $DB;
        $activity = get_activity($this->course, 'workbook');
        foreach ($DB->get_records('assign_submission', ['assignment' => $activity->instance]) as $submission) {
            get_file_storage()->create_file_from_string([
                'contextid' => $activity->context->id, 'component' => 'assignsubmission_onlinetext',
                'filearea' => 'submissions_onlinetext', 'itemid' => $submission->id,
                'filepath' => '/', 'filename' => 'plan.txt', 'userid' => $submission->userid,
            ], "Escape plan $submission->userid");
        }
    }

    // Counts files and quiz answers in the whole site, archived or not.
    public function count_stored(): array {
        global $DB;
        $files = $DB->count_records('files', ['filename' => 'plan.txt']);
        return ['files' => $files, 'answers' => $DB->count_records('question_usages')];
    }

    public function erase(string $idnumber): void {
        global $DB;
        $context = context_user::instance($DB->get_field('user', 'id', ['idnumber' => $idnumber]));
        local_esrbridge\privacy\provider::delete_data_for_all_users_in_context($context);
    }

    // Describes a user's work without ids, as the activities themselves find it. Of two with one name, the older counts.
    public function describe_work(string $idnumber): array {
        global $DB;
        $userid = $DB->get_field('user', 'id', ['idnumber' => $idnumber]);
        $activities = array_filter(get_fast_modinfo($this->course)->get_cms(), fn($activity) => $activity->completion);
        ksort($activities);
        $work = [];
        foreach ($activities as $activity) {
            $grades = grade_get_grades($this->course->id, 'mod', $activity->modname, $activity->instance, $userid);
            $work[$activity->name] ??= [
                'grade' => current($grades->items)->grades[$userid]->grade,
                'state' => (int) (new completion_info($this->course))->get_data($activity, false, $userid)->completionstate,
                'attempts' => [...$this->{"describe_$activity->modname"}($activity, $userid)],
            ];
        }
        return $work;
    }

    private function describe_quiz(cm_info $activity, int $userid): Generator {
        foreach (quiz_get_user_attempts($activity->instance, $userid) as $attempt) {
            $usage = question_engine::load_questions_usage_by_activity($attempt->uniqueid);
            yield $usage->get_owning_context()->id === $activity->context->id;
            foreach ($usage->get_attempt_iterator() as $answer) {
                yield [$answer->get_question()->get_question_summary(), $answer->get_last_qt_var('answer'), $answer->get_mark()];
            }
        }
    }

    private function describe_assign(cm_info $activity, int $userid): Generator {
        $assignment = new assign($activity->context, $activity, $this->course);
        if ($submission = $assignment->get_user_submission($userid, false)) {
            yield $assignment->get_submission_plugin_by_type('onlinetext')->get_editor_text('onlinetext', $submission->id);
            $area = [$activity->context->id, 'assignsubmission_onlinetext', 'submissions_onlinetext', $submission->id];
            foreach (get_file_storage()->get_area_files(...$area, includedirs: false) as $file) {
                yield $file->get_content();
            }
        }
    }

    private function describe_scorm(cm_info $activity, int $userid): Generator {
        foreach (scorm_get_scoes($activity->instance) as $sco) {
            yield scorm_get_tracks($sco->id, $userid, 1)->status ?? '';
        }
    }

    private function describe_h5pactivity(cm_info $activity, int $userid): Generator {
        foreach (mod_h5pactivity\local\manager::create_from_coursemodule($activity)->get_user_attempts($userid) as $attempt) {
            yield [$attempt->get_rawscore(), $attempt->count_results()];
        }
    }

    private function unpack(int $backup): string {
        $name = uniqid();
        $packer = get_file_packer('application/vnd.moodle.backup');
        get_file_storage()->get_file_by_id($backup)->extract_to_pathname($packer, make_backup_temp_directory($name));
        return $name;
    }
}

<?php
// The badges of a test site, for moodle_admin.php.

// A badge for one course belongs to that course, and any other to the site.
function add_badge(string $kind, array $idnumbers): void {
    global $CFG, $DB;
    require_once("$CFG->libdir/badgeslib.php");
    $ids = array_keys($DB->get_records_list($kind, 'idnumber', $idnumbers));
    $values = ['messagesubject' => 'Badge awarded', 'notification' => BADGE_MESSAGE_NEVER, 'image' => 'pix/u/f1.png'];
    $type = $kind === 'course' ? BADGE_CRITERIA_TYPE_COURSESET : BADGE_CRITERIA_TYPE_COMPETENCY;
    if ($kind === 'course' && count($ids) === 1) {
        $values += ['type' => BADGE_TYPE_COURSE, 'courseid' => $ids[0]];
        $type = BADGE_CRITERIA_TYPE_COURSE;
    }
    $badge = (new testing_data_generator())->get_plugin_generator('core_badges')->create_badge($values);
    $criterion = ['badgeid' => $badge->id, 'method' => BADGE_CRITERIA_AGGREGATION_ALL];
    $DB->insert_record('badge_criteria', $criterion + ['criteriatype' => BADGE_CRITERIA_TYPE_OVERALL]);
    $criterionid = $DB->insert_record('badge_criteria', $criterion + ['criteriatype' => $type]);
    foreach ($ids as $id) {
        $DB->insert_record('badge_criteria_param', ['critid' => $criterionid, 'name' => "{$kind}_$id", 'value' => $id]);
    }
}

function award_badges(): void {
    (new core\task\badges_cron_task())->execute();
    foreach (core\task\manager::get_adhoc_tasks(core\task\badges_adhoc_task::class) as $task) {
        $task->execute();
    }
}

<?php
// Takes all the learners of a day through their courses side by side, so that time passes between their steps.

namespace matrix;

use local_esrbridge\course_notice;
use local_esrbridge\early_renewal;

const SECONDS_OF_WORK = 25 * MINSECS;

function train(array $plans, array $visits): array {
    $plans = array_column($plans, null, 'name');
    $sittings = array_map(fn($visit) => new sitting($visit, $plans[$visit->course]), $visits);
    for_each($sittings, find_way_in(...));
    $longest = max([0, ...array_map(fn($sitting) => count($sitting->parts), $sittings)]);
    for ($index = 0; $index < $longest; $index++) {
        $working = array_filter($sittings, fn($sitting) => isset($sitting->parts[$index]) && !$sitting->isblocked);
        pass_time(MINSECS);
        for_each($working, fn($sitting) => $sitting->parts[$index]->arrive());
        pass_time(SECONDS_OF_WORK);
        for_each($working, fn($sitting) => $sitting->parts[$index]->leave());
        pass_time(MINSECS);
        for_each($working, fn($sitting) => $sitting->parts[$index]->await_assessor());
    }
    $describe = fn($sitting) => ['help' => $sitting->help, 'is_blocked' => $sitting->isblocked, 'error' => $sitting->error];
    return array_map($describe, $sittings);
}

// An error ends only its own sitting, so that one run shows all of them.
function for_each(array $sittings, callable $step): void {
    global $DB;
    foreach (array_filter($sittings, fn($sitting) => !$sitting->error) as $sitting) {
        try {
            $step($sitting);
        } catch (\Throwable $error) {
            $DB->force_transaction_rollback();
            $place = basename($error->getFile()) . ':' . $error->getLine();
            $sitting->error = trim("{$error->getMessage()} at $place " . ($error->debuginfo ?? ''));
        }
    }
}

// Chooses "Start my renewal" if Moodle refuses something that the training consists of, or the page says that a view is too little.
function find_way_in(sitting $sitting): void {
    if (!$sitting->passes) {
        return;
    }
    $assessed = array_filter($sitting->parts, fn($part) => $part->plan->is_assessed);
    foreach ($assessed ?: $sitting->parts as $part) {
        if (($part->is_refused() || is_warned($sitting, $part->course)) && start_renewal($sitting, $part->course)) {
            $sitting->help[] = 'start';
        }
        $sitting->isblocked = $sitting->isblocked || $part->is_refused();
    }
}

function is_warned(sitting $sitting, \stdClass $coursewithpart): bool {
    foreach ([$coursewithpart, find_course($sitting->plan->name)] as $course) {
        act_as($sitting->user, $course);
        if (str_contains(course_notice::load($sitting->user->id, $course->id)?->render() ?? '', 'does not by itself renew')) {
            return true;
        }
    }
    return false;
}

function start_renewal(sitting $sitting, \stdClass $coursewithpart): bool {
    if (!class_exists(early_renewal::class)) {
        return false;
    }
    foreach ([$coursewithpart, find_course($sitting->plan->name)] as $course) {
        act_as($sitting->user, $course);
        if (early_renewal::start($sitting->user->id, $course->id)) {
            return true;
        }
    }
    return false;
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Describes mappings to administrators. A result is HTML unless it says otherwise.
 */
final class mapping_text {
    /**
     * Says which competences a certification is mapped to, and what renaming or deleting it will do. Empty if none.
     */
    public static function describe_certification(int $programid): string {
        global $DB;
        $byvpd = [];
        foreach (self::list_trusts() as $trust) {
            foreach ($trust->mappings as $mapping) {
                if ($mapping->id === $programid) {
                    $byvpd[$trust->vpd][] = [$trust, $mapping];
                }
            }
        }
        $competences = $states = [];
        foreach ($byvpd as $vpd => $pairs) {
            $fortrust = count($byvpd) > 1 ? get_string('mappingtrust', 'local_esrbridge', $vpd) : '';
            foreach ($pairs as [$trust, $mapping]) {
                $title = \html_writer::tag('strong', s($mapping->title));
                $limits = $mapping->state ? '' : self::describe_limits($mapping);
                $competences[] = implode(', ', array_filter([$title, $fortrust, $limits]));
                $states[] = s(self::describe_state($trust, $mapping, false));
            }
        }
        if (!$competences) {
            return '';
        }
        $sentences = array_merge([get_string('mapped', 'local_esrbridge', implode('; ', array_unique($competences)))], $states);
        if (in_array('', $states, true)) {
            $lacksidnumber = (string) $DB->get_field('prog', 'idnumber', ['id' => $programid]) === '';
            $sentences[] = $lacksidnumber ? \html_writer::tag('strong', get_string('idnumbermissing', 'local_esrbridge')) : '';
            $sentences[] = get_string('mappedrename', 'local_esrbridge');
            $sentences[] = get_string('mappeddelete', 'local_esrbridge');
        }
        return implode(' ', array_unique(array_filter($sentences)));
    }

    /**
     * Returns the open questions about a program or course, or an empty text.
     *
     * @param string $kind programme (which may be a certification) or course
     */
    public static function describe_questions(string $kind, int $id): string {
        $entries = $kind === 'course' ? ["course:$id"] : ["programme:$id", "certification:$id"];
        $lines = [];
        foreach (self::list_trusts() as $trust) {
            $link = $trust->console ? \html_writer::link($trust->console, get_string('questionlink', 'local_esrbridge')) : '';
            foreach ($trust->questions as $question) {
                if (in_array($question->entry, $entries, true) || ($kind !== 'course' && in_array($id, $question->ids, true))) {
                    $lines[] = trim(get_string('question', 'local_esrbridge', s($question->text)) . " $link");
                }
            }
        }
        return implode(\html_writer::empty_tag('br'), $lines);
    }

    /**
     * Says in plain text that a mapping's certification is out of use. Empty while it is in use.
     */
    public static function describe_state(trust $trust, \stdClass $mapping, bool $isdeleted): string {
        if ($mapping->state === 'replaced') {
            $successors = implode(', ', $trust->list_successors($mapping)) ?: get_string('another', 'local_esrbridge');
            return get_string($isdeleted ? 'statereplaceddeleted' : 'statereplaced', 'local_esrbridge', $successors);
        }
        if ($mapping->state === 'ended') {
            return get_string('stateended', 'local_esrbridge');
        }
        return $isdeleted ? get_string('statedeleted', 'local_esrbridge') : '';
    }

    /**
     * Returns a mapping's direction and dates, or an empty text if it carries all training both ways.
     */
    public static function describe_limits(\stdClass $mapping): string {
        $directions = ['to-lms' => 'mappingtolms', 'to-esr' => 'mappingtoesr'];
        $limits = isset($directions[$mapping->direction]) ? [get_string($directions[$mapping->direction], 'local_esrbridge')] : [];
        foreach (['mappingstarts' => $mapping->starts, 'mappinguntil' => $mapping->until] as $name => $day) {
            if ($time = clock::midnight($day)) {
                $limits[] = get_string($name, 'local_esrbridge', clock::display($time));
            }
        }
        return implode(', ', $limits);
    }

    /**
     * Returns the trusts whose lists the current user is shown on a certification or course.
     *
     * @return trust[]
     */
    private static function list_trusts(): array {
        return array_filter(mappings::list_trusts(), function (trust $trust) {
            return $trust->mappings !== null && $trust->is_visible() && !$trust->has_left();
        });
    }
}

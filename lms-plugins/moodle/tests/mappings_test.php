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
 * Tests what teachers are told about mappings and questions, and what the daily list says besides enrolments.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\mappings
 * @covers     \local_esrbridge\mapping_notice
 * @covers     \local_esrbridge\unmappable
 */
final class mappings_test extends tests\testcase {
    public function test_open_question_is_on_the_courses_that_it_concerns(): void {
        [$old, $copy, $unnumbered, $other] = array_map($this->create_course(...), ['OLD', 'COPY', 'NONE', 'OTHER']);
        self::save([['id' => $old->id]], [
            ['text' => '<b>56</b> people would repeat training.', 'ids' => [$old->id, $copy->id]],
            ['text' => 'It may teach it.', 'entry' => "course:$unnumbered->id"],
        ]);

        $this->assertMatchesRegularExpression('/is mapped to ESR.*&lt;b&gt;56/', mapping_notice::describe($old->id));
        $this->assertStringContainsString('&lt;b&gt;56', mapping_notice::describe($copy->id));
        $this->assertStringNotContainsString('is mapped', mapping_notice::describe($copy->id));
        $this->assertStringContainsString('may teach', mapping_notice::describe($unnumbered->id));
        $this->assertSame('', mapping_notice::describe($other->id));
    }

    public function test_replaced_course_says_so_once(): void {
        $old = $this->create_course('OLD');
        $replaced = ['id' => $old->id, 'title' => 'Fire', 'state' => 'replaced', 'successors' => ['COPY']];
        self::save([
            $replaced + ['direction' => 'to-esr'], $replaced + ['direction' => 'to-lms'], ['key' => 'COPY', 'name' => 'Fire & Co'],
        ]);

        $this->assertStringStartsWith(
            'This course is mapped to ESR: <strong>Fire</strong>. It has been replaced by Fire &amp; Co,',
            mapping_notice::describe($old->id)
        );
    }

    public function test_list_that_an_earlier_release_stored_is_shown_and_asked_for_again(): void {
        require_once(__DIR__ . '/../db/upgrade.php');
        $course = $this->create_course();
        $row = ['id' => (int) $course->id, 'title' => 'Fire'];
        $row += array_fill_keys(['key', 'competence', 'direction', 'starts', 'until'], '');
        set_config('mappings_901', json_encode(['digest' => 'abc', 'console' => '', 'mappings' => [$row]]), 'local_esrbridge');
        set_config('timecalled_901', time(), 'local_esrbridge');

        local_esrbridge_upgrade_mappings();

        $this->assertStringContainsString('keeps the mapping', mapping_notice::describe($course->id));
        $this->assertSame('', mappings::note_read('901-'));
    }

    public function test_module_is_a_pass_of_its_own_until_the_main_course_is_complete(): void {
        global $DB;
        $main = $this->create_course();
        $module = $this->getDataGenerator()->create_course(['enablecompletion' => 1]);
        $criterion = ['course' => $main->id, 'criteriatype' => COMPLETION_CRITERIA_TYPE_COURSE, 'courseinstance' => $module->id];
        $DB->insert_record('course_completion_criteria', $criterion);
        $user = $this->getDataGenerator()->create_user();
        $DB->insert_record('course_completions', ['userid' => $user->id, 'course' => $module->id, 'timecompleted' => time()]);
        $account = self::describe_account($user);
        $this->assertSame([['part'], 1], [array_column($account['unmappable'], 'kind'), $account['unlinked_passes']]);
        $this->assertEquals([$main->id => [$module->id]], unmappable::list_parts());

        $DB->insert_record('course_completions', ['userid' => $user->id, 'course' => $main->id, 'timecompleted' => time()]);

        $account = self::describe_account($user);
        $this->assertSame([[], 1], [$account['unmappable'], $account['unlinked_passes']]);
    }

    public function test_someone_who_sees_nothing_is_listed_with_the_causes(): void {
        $generator = $this->getDataGenerator();
        $user = $generator->create_user();
        $generator->enrol_user($user->id, $generator->create_course(['visible' => 0])->id, 'student');
        $generator->enrol_user($user->id, $generator->create_course()->id, 'student', status: ENROL_USER_SUSPENDED);
        $this->assertSame(['inactive', 'hidden'], array_column(self::describe_account($user)['blocked'], 'reason'));

        $generator->enrol_user($user->id, $generator->create_course()->id, 'student');

        $this->assertArrayNotHasKey('blocked', self::describe_account($user));
    }

    /**
     * Stores a trust's list.
     *
     * @param array $mappings
     * @param array $questions
     */
    private static function save(array $mappings, array $questions = []): void {
        mappings::save('901-', json_encode(['mappings' => $mappings, 'questions' => $questions]));
    }

    /**
     * Returns what the daily list says of a user.
     *
     * @param \stdClass $user
     * @return array
     */
    private static function describe_account(\stdClass $user): array {
        return array_column(json_decode(requirements::list_page(0, 0)['records'], true), null, 'id')[$user->id];
    }
}

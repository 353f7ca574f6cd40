<?php

namespace local_esrbridge;

/**
 * Which work is newer training. The simulator has one course with one kind of activity, so it shares only the table.
 */
final class renewal_rule_test extends \PHPUnit\Framework\TestCase {
    /** @dataProvider shared_cases */
    public function test_renews(array $case): void {
        $origins = array_merge([$case['last'] => 'bridge'], $case['own'] ? [$case['own'] => 'lms'] : []);
        $work = [self::complete($case['work'], $case['basis'])];
        $found = self::build_rule($origins, $case['expires'])->find([1 => self::build_path(0)], $work);
        $this->assertSame($case['expected'], (bool) $found);
    }

    public static function shared_cases(): array {
        return cases::load('totara_renewals', 'renews');
    }

    /** @dataProvider path_cases */
    public function test_paths(string $origin, array $days, string $expected): void {
        $paths = [1 => self::build_path('theory', 'practice'), 2 => self::build_path('refresher')];
        $found = self::build_rule(['2020-03-20' => $origin], '2021-03-20')->find($paths, array_map(self::complete(...), $days));
        $this->assertSame($expected, cases::format_time($found->time ?? 0));
    }

    public static function path_cases(): array {
        return [
            'one of two courses' => ['bridge', ['theory' => '2020-12-01'], ''],
            'begun before brought training' => ['bridge', ['theory' => '2020-01-01', 'practice' => '2020-12-01'], '2020-12-01'],
            'a course counts once' => ['lms', ['theory' => '2020-01-01', 'practice' => '2020-12-01'], ''],
            'the primary path again' => ['lms', ['theory' => '2020-12-02', 'practice' => '2020-12-01'], '2020-12-02'],
            'a refresher in time' => ['bridge', ['refresher' => '2020-12-01'], '2020-12-01'],
            'a refresher after expiry' => ['bridge', ['refresher' => '2021-04-01'], ''],
        ];
    }

    /** @dataProvider class_cases */
    public function test_class_beside_another_activity(string $module, int $time, int $method, ?int $expected): void {
        $work = new course_work();
        $work->current = new basis(basis::ATTENDANCE, 10);
        $work->classes[] = (object) ['criterionid' => 1, 'time' => 30, 'archived' => false, 'isattended' => true];
        foreach ([1 => 'facetoface', 2 => $module] as $id => $name) {
            $work->criteria[] = (object) [
                'id' => $id, 'criteriatype' => 4, 'module' => $name, 'method' => $method, 'overallmethod' => 1, 'time' => $time,
            ];
        }
        $this->assertSame($expected, $work->find_latest(20, 20)?->time);
    }

    public static function class_cases(): array {
        return [
            'a page need not be read again' => ['page', 10, 1, 30],
            'a quiz must be passed again' => ['quiz', 10, 1, null],
            'the later of the two dates it' => ['quiz', 40, 1, 40],
            'either is enough' => ['quiz', 10, 2, 30],
            'a second seminar' => ['facetoface', 40, 1, null],
        ];
    }

    private static function complete(string $time, string $basis = basis::ATTEMPT): course_work {
        $work = new course_work();
        $work->current = new basis($basis, cases::parse_time($time));
        return $work;
    }

    private static function build_path(...$courseids): course_sets {
        return new course_sets([(object) ['completiontype' => course_sets::ALL_COURSES, 'courseids' => $courseids]]);
    }

    private static function build_rule(array $origins, string $expires): renewal_rule {
        return new renewal_rule(array_map(fn($day, $origin) => (object) [
            'state' => days::PRESENT, 'origin' => $origin,
            'timecompleted' => cases::parse_time($day), 'timeexpires' => cases::parse_time($expires),
        ], array_keys($origins), $origins));
    }
}

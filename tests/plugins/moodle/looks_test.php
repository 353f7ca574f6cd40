<?php

namespace local_esrbridge;

/**
 * When only opening an activity renews training of 1 March 2026, whose renewal days begin on 1 January.
 */
final class looks_test extends \PHPUnit\Framework\TestCase {
    /** @dataProvider cases */
    public function test_day(string $day, array $looks, array $answers = [], string $start = '', string $judged = ''): void {
        $first = clock::midnight('2026-03-01');
        $record = (object) [
            'state' => ledger::CURRENT, 'origin' => 'lms', 'basis' => basis::VIEW, 'earned' => 1, 'timecompleted' => $first,
            'timeexpires' => clock::midnight('2027-03-01'), 'timecleared' => clock::midnight($start),
            'timejudged' => clock::midnight($judged),
        ];
        $rules = new ledger_rules(clock::midnight('2027-02-01'), 60, 0);
        $ledger = new ledger(1, (object) ['id' => 1], [$record], $rules);
        $create = fn($day, $islook) => new criterion([new result(clock::midnight($day), basis::VIEW, islook: $islook)], true, true);
        $members = array_map(fn($day) => $create($day, true), $looks);
        array_push($members, ...array_map(fn($day) => $create($day, false), $answers));

        $renewal = (new renewal_rule($ledger, criterion::create_group($members, true)))->find_renewal();

        $this->assertSame($day, clock::day($renewal->time ?? 0));
    }

    public static function cases(): array {
        return [
            'before the renewal days' => ['', ['2026-12-31']],
            'in them' => ['2027-01-01', ['2027-01-01']],
            'one page before them and one in them' => ['', ['2026-10-01', '2027-01-05']],
            'beside a new answer' => ['2026-10-02', ['2026-10-01'], ['2026-10-02']],
            'beside last year\'s answer' => ['', ['2026-10-01'], ['2026-03-01']],
            'after the start' => ['2026-10-02', ['2026-10-02'], [], '2026-10-01'],
            'before the start' => ['', ['2026-10-01'], [], '2026-10-02'],
            'already judged' => ['', ['2027-01-01'], [], '', '2027-01-02'],
            'since the last that was judged' => ['2027-01-02', ['2027-01-02'], [], '', '2027-01-02'],
        ];
    }
}

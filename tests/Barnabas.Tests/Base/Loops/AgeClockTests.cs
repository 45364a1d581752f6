using Barnabas.Base.Loops;

namespace Barnabas.Tests.Base.Loops;

/// <summary>Checks that a wall clock jump does not expire data early.</summary>
public sealed class AgeClockTests
{
    private const long DayMs = 86_400_000,
        MinuteMs = 60_000;
    private readonly AgeClock _clock = new(wallMs: 1_000_000, monotonicUs: 5_000_000);
    private long _wallMs = 1_000_000,
        _monotonicUs = 5_000_000;

    [Fact]
    public void Follows_a_steadily_advancing_wall_clock()
    {
        Assert.Equal(_wallMs + (DayMs * 30), AdvanceAndRead(DayMs * 30));
        Assert.Equal(_wallMs + 1, AdvanceAndRead(1));
    }

    [Fact]
    public void Follows_small_wall_clock_corrections()
    {
        for (var i = 0; i < 100; i++)
        {
            _wallMs += AgeClock.MaxStepMs;
            Assert.Equal(_wallMs + MinuteMs, AdvanceAndRead(MinuteMs));
        }
    }

    [Fact]
    public void Temporary_forward_jump_is_ignored()
    {
        var before = AdvanceAndRead(MinuteMs);
        _wallMs += DayMs;
        Assert.Equal(before + MinuteMs, AdvanceAndRead(MinuteMs));
        Assert.True(_clock.HasJumped);
        Assert.Equal(before + (50 * MinuteMs), AdvanceAndRead(49 * MinuteMs));
        _wallMs -= DayMs;
        Assert.Equal(before + (51 * MinuteMs), AdvanceAndRead(MinuteMs));
        Assert.False(_clock.HasJumped);
    }

    [Fact]
    public void Forward_jump_is_accepted_after_an_hour()
    {
        _wallMs += DayMs;
        var held = AdvanceAndRead(0);
        Assert.Equal(_wallMs - DayMs, held);
        Assert.Equal(held + (59 * MinuteMs), AdvanceAndRead(59 * MinuteMs));
        Assert.Equal(_wallMs + MinuteMs, AdvanceAndRead(MinuteMs));
        Assert.Equal(_wallMs + MinuteMs, AdvanceAndRead(MinuteMs));
    }

    [Fact]
    public void Backward_jump_is_accepted_immediately()
    {
        _wallMs -= DayMs;
        Assert.Equal(_wallMs + MinuteMs, AdvanceAndRead(MinuteMs));

        // Returning from there is a forward jump.
        _wallMs += DayMs;
        Assert.Equal(_wallMs - DayMs + MinuteMs, AdvanceAndRead(MinuteMs));
    }

    private long AdvanceAndRead(long afterMs)
    {
        _wallMs += afterMs;
        _monotonicUs += afterMs * 1000;
        return _clock.NowMs(_wallMs, _monotonicUs);
    }
}

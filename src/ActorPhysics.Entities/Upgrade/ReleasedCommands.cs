using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Upgrade;

/// <summary>
/// Tells which release has added the fields of a command. A shard of an earlier version refuses the command, also when
/// it replays a released log, so these verdicts cannot change.
/// </summary>
internal static class ReleasedCommands
{
    public static int VersionOf(EntityRequest command)
    {
        int version = VersionWithoutOutcomes(command);
        for (int i = 0; i < command.Commit?.Outcomes.Count && version < EntityVersions.Release06; i++)
        {
            version = Math.Max(version, VersionOf(command.Commit.Outcomes[i]));
        }

        return version;
    }

    private static int VersionWithoutOutcomes(EntityRequest command) => command switch
    {
        { Resend: not null } or { GateMessage: not null } => EntityVersions.Release06,
        { CloseReason.Length: > 0 } or { Close.FirstRun: not null } => EntityVersions.Release06,
        { PutBackPage: { } page } when page.StagedTimers.Count > 0 || page.Timers.Any(HasHistory) =>
            EntityVersions.Release06,
        { EraseResult: not null } or { PutBackPage: not null } or { Commit.HasExpectedErasure: true } =>
            EntityVersions.Release05,
        { Close: not null } or { Commit.OrderedIndexes.Count: > 0 } or { Commit.DroppedIndexes.Count: > 0 } =>
            EntityVersions.Release04,
        _ => 1,
    };

    private static int VersionOf(Outcome outcome) =>
        IsOfRelease06(outcome) ? EntityVersions.Release06
        : IsOfRelease05(outcome) ? EntityVersions.Release05
        : IsOfRelease04(outcome) ? EntityVersions.Release04
        : 1;

    private static bool IsOfRelease06(Outcome outcome) =>
        outcome is { Erases: true, Deleted: false } or { ChangedTogether.Count: > 0 } or { Reply.Caller: not null }
            or { Settles: not null } or { KeepsReceipt: true } or { ReleasesAnswers: not null }
            or { Origin.FirstRun: not null } or { SkipsPeriods: true } or { MadeUpThrough: not 0 }
            or { AddsSkipped: true } or { Steering: Steering.Confirm } or { HasStateClock: true }
            or { ImportedAsOf: not 0 } or { Resends: not null }
        || (outcome.PutBack is { } back && IsOfRelease06(back))
        || (outcome.Timers.Count > 0 && outcome.Timers.Any(IsOfRelease06))
        || (outcome.Sends.Count > 0 && outcome.Sends.Any(IsOfRelease06));

    private static bool IsOfRelease06(PutBack back) =>
        back is { AsOf: not 0 } or { Awaited.Count: > 0 } or { Sent.Count: > 0 } or { KeepsTimersSince: not 0 }
            or { ForgetsSince: not 0 } or { HasIsOfThisCluster: true }
        || back.Timers.Any(HasHistory);

    private static bool IsOfRelease06(TimerRow timer) =>
        timer is not { KeepsCause: false, Cause.IsEmpty: true, HeadStartMs: 0, FirstRun: null };

    private static bool IsOfRelease06(Send send) =>
        send is { Message.IsPacked: true } or { LimitKey.Length: > 0 } or { IsLimitedByTenant: true } || HasMarks(send);

    private static bool HasMarks(Send send) =>
        send is not { Cause.IsEmpty: true, Firing: null, Subject: "", HeadStartMs: 0 }
            or { OutlastsErasure: true } or { IsIdempotent: true }
        || (send.Questions.Count > 0 && send.Questions.Any(HasMarks));

    /// <param name="timer">Of a put-back.</param>
    private static bool HasHistory(TimerRow timer) => timer is not { FirstRun: null, Skipped: null };

    private static bool IsOfRelease05(Outcome outcome) =>
        outcome is { Steering: not Steering.None } or { CancelsCalls: true } or { PutBack: not null }
        || (outcome.Sends.Count > 0
            && outcome.Sends.Any(static send => send is { Message.StepTag: not 0 } or { AfterErasure: not 0 }));

    private static bool IsOfRelease04(Outcome outcome) =>
        outcome is { Erases: true } or { Events.Count: > 0 } or { HasPatch: true } or { Collections.Count: > 0 }
            or { NextDue: not 0 } or { Origin.HeadStartMs: not 0 } or { IsRewrite: true }
        || (outcome.Timers.Count > 0 && outcome.Timers.Any(IsOfRelease04))
        || (outcome.Sends.Count > 0 && outcome.Sends.Any(IsOfRelease04));

    private static bool IsOfRelease04(TimerRow timer) =>
        timer is { Message.Context: not null } or { SetAt: not 0 } or { Schedule: not null };

    private static bool IsOfRelease04(Send send) =>
        send is { Message.Context: not null } or { HasEntity: true, WantsAnswer: true } or { Questions.Count: > 0 }
            or not { HasCancel: false, Name: "", Deadline: 0, IsUnordered: false };
}

using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Services;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>What today's time has done to repeated work.</summary>
internal enum ClockEffect
{
    /// <summary>No change is known in anything that a key follows from.</summary>
    None,

    /// <summary>A request of the first time is missing.</summary>
    Omitted,

    /// <summary>A request or timer is another one, and is marked as in doubt.</summary>
    Changed,
}

/// <summary>
/// Repeated work has the ids of its first time, but sees today's clock. This runs its handler at that first time too, and marks the requests and
/// timers that the clock has changed. See docs/design/scheduler.md.
/// </summary>
internal static class ClockDoubts
{
    /// <summary>Runs the handler on the same state with its clock moved, and stores nothing. The outcome is empty if the handler throws.</summary>
    public delegate ValueTask<Outcome> ShiftedRun(TimeSpan shift);

    /// <summary>Call if the handler has read the time.</summary>
    public static async ValueTask<ClockEffect> MarkAsync(Outcome outcome, Message message, WorkSource source, EntityType type, ShiftedRun run)
    {
        if (source is not { FirstTime: { } firstTime, IsInDoubt: false } || firstTime >= source.NowMs || IsExempt(type, message))
        {
            return ClockEffect.None;
        }

        Dictionary<Identity, Work> present = WorkOf(outcome);
        Dictionary<Identity, Work> first = WorkOf(await run(-TimeSpan.FromMilliseconds(source.NowMs - firstTime)).ConfigureAwait(false));
        Dictionary<Identity, Work>[]? later = null;
        ClockEffect effect = first.Keys.All(present.ContainsKey) ? ClockEffect.None : ClockEffect.Omitted;
        foreach ((Identity identity, Work today) in present)
        {
            if (first.TryGetValue(identity, out Work? former) && (identity.Subject != "" || former.Body == today.Body))
            {
                continue;
            }

            if (former is not null)
            {
                later ??= await RunInStepsAsync(run).ConfigureAwait(false);
                ByteString[] bodies = [.. later.Select(each => each.GetValueOrDefault(identity)?.Body).OfType<ByteString>()];
                if (bodies is [var again, var next, var last] && TimeStamps.AreAllThatDiffers(former.Body, today.Body, again, next, last))
                {
                    continue;
                }
            }

            today.Mark();
            effect = ClockEffect.Changed;
        }

        return effect;
    }

    private static async ValueTask<Dictionary<Identity, Work>[]> RunInStepsAsync(ShiftedRun run) =>
    [
        WorkOf(await run(TimeSpan.Zero).ConfigureAwait(false)),
        WorkOf(await run(TimeStamps.Step).ConfigureAwait(false)),
        WorkOf(await run(2 * TimeStamps.Step).ConfigureAwait(false)),
    ];

    /// <summary>The messages of jobs and schedules name their own causes.</summary>
    private static bool IsExempt(EntityType type, Message message) =>
        type.Name == ScheduleEntity.TypeName || type.State == typeof(JobState) || type.FindHandler(message.Name)?.MayRunTwice == true;

    private static Dictionary<Identity, Work> WorkOf(Outcome outcome)
    {
        Dictionary<Identity, Work> work = [];
        Dictionary<Identity, int> counts = [];
        foreach (Send send in SendLabels.In(outcome).Where(IsRequest))
        {
            Add(SendLabels.LabelOf(send), send, () => KeyDoubts.Mark(send, KeyDoubt.Order));
        }

        foreach ((Item item, Send send) in FanOut.RequestsStoredBy(outcome))
        {
            Add($"stored {SendLabels.LabelOf(send)}", send, () => MarkStored(item, send));
        }

        foreach (TimerRow timer in outcome.Timers.Where(static timer => timer.Message is not null && !TimerDoubt.IsOfRuntime(timer.Name)))
        {
            work[new Identity(EffectIds.LabelOfTimer(timer.Name), Subject: "", Place: 0)] =
                new Work(timer.Message.Json, () => KeyDoubts.Mark(timer, KeyDoubt.Order));
        }

        return work;

        void Add(string label, Send send, Action mark)
        {
            var kind = new Identity(label, send.Subject, Place: 0);
            int place = counts[kind] = counts.GetValueOrDefault(kind) + 1;
            work[kind with { Place = place }] = new Work(BodyOf(send), mark);
        }
    }

    private static ByteString BodyOf(Send send) => send switch
    {
        { HasDestination: true } => CallBodies.Of(send.Message),
        { Message: { Name: StepSignal.Start, Parts: [var request] } } => request.Json,
        _ => send.Message.Json,
    };

    /// <summary>A later commit starts the request, whose cause may be in no doubt.</summary>
    private static void MarkStored(Item item, Send send)
    {
        KeyDoubts.Mark(send, KeyDoubt.Order);
        item.Value = StepItems.Encode(send);
    }

    private static bool IsRequest(Send send) => !send.HasCancel && (send.Message.Name == StepSignal.Start || !StepSignal.IsName(send.Message.Name));

    /// <summary>What the id of a request or timer follows from, beside its cause.</summary>
    private readonly record struct Identity(string Label, string Subject, int Place);

    private sealed record Work(ByteString Body, Action Mark);
}

using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Plays an entity that is no process, with its provider and an entity that it asks. A test holds work up by pausing its queue.</summary>
internal sealed class PutBackWallet
{
    public const string Key = "wallet/a";
    public const string Cards = "cards";

    public TestShard Shard { get; } = new(EntityMachine.Definition.Version);

    /// <summary>What the handler of each timer or message does, by its name.</summary>
    public Dictionary<string, Func<Outcome>> Handlers { get; } = [];

    /// <summary>The names of the timers and messages that the wallet has handled since its last put-back.</summary>
    public List<string> Handled { get; } = [];

    /// <summary>Those among the handled messages.</summary>
    public List<ServiceAnswer> Answers { get; } = [];

    /// <summary>The name of a timer or message whose handler throws until it is given up.</summary>
    public string? GivesUp { get; set; }

    /// <summary>The name of a message that the wallet has no room for.</summary>
    public string? Postpones { get; set; }

    public long DeadLetters => Shard.Queue(OwedQueues.Messages).Dead + Shard.Queue(OwedQueues.Timers).Dead;

    public bool HasNotes => Shard.Machine.Tables.Store.Scan(NotePrefix, KeyBounds.After(NotePrefix)).MoveNext();

    private static AttemptResult Later => AttemptResult.Postponed() with { RetryAfter = TimeSpan.FromMilliseconds(500), ReplacesBackoff = true };

    private static byte[] NotePrefix => EntityKeys.Owned(EntityTable.Receipts, "wallet/a"u8, "u"u8);

    public static Send Question(string to, ulong deadline = 0) => new(Message(to, "Quote")) { WantsAnswer = true, Deadline = deadline };

    public void PutBack(PutBack line)
    {
        Shard.Wait(1);
        Assert.Equal(Verdict.Done, Shard.Commit(Key, new Outcome { PutBack = line }));
        Handled.Clear();
        Answers.Clear();
    }

    /// <summary>Lets a second pass, and does all work that is due outside of the paused queues.</summary>
    public void Run(params string[] paused)
    {
        // A pause of the messages would hold the timers too.
        Shard.Paused = paused.Where(queue => queue != OwedQueues.Messages)
            .Aggregate(PausedQueues.None, (all, queue) => all.With(queue, isPaused: true));
        Shard.Wait(1000);
        while (Shard.Plan() is [_, ..] attempts)
        {
            attempts.ForEach(attempt => Shard.End(attempt, paused.Contains(attempt.Item.Queue) ? Later : Attempt(attempt)));
        }
    }

    private AttemptResult Attempt(Attempt attempt)
    {
        OwedItem item = attempt.Item;
        if (!OwedQueues.IsOfEntities(item.Queue))
        {
            return new AttemptResult(new Settlement { Answer = new ServiceAnswer() }, DeliveryOutcome.Delivered);
        }

        string name = item.Call.Message.Name;
        if (name == GivesUp)
        {
            return AttemptResult.Dead($"{name} throws.");
        }

        if (name == Postpones)
        {
            return Later;
        }

        string receiver = item.Call.Key.ToStringUtf8();
        Outcome outcome = (receiver == Key ? Handlers.GetValueOrDefault(name)?.Invoke() : null) ?? new Outcome();
        outcome.Origin = Shard.OriginOf(attempt);
        if (Shard.Commit(receiver, outcome) == Verdict.Done && receiver == Key)
        {
            Handled.Add(name);
            Answers.AddRange(item.Call.Message.Answer is { } answer ? [answer] : []);
        }

        return new AttemptResult(new Settlement { Answer = Questions.IsQuestion(item) ? new ServiceAnswer() : null }, DeliveryOutcome.Delivered);
    }
}

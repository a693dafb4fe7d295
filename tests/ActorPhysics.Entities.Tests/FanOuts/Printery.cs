using System.Text.Json;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Tests.Rewinds;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.FanOuts;

/// <summary>One book and its sheets on a shard. The test decides when each call ends, and when messages are delivered.</summary>
internal sealed class Printery
{
    public static readonly ByteString BookKey = ByteString.CopyFromUtf8("book/a");

    // Timers and messages that have begun, or must wait.
    private readonly List<Attempt> _deliveries = [];
    private EntityTypes _build = new();

    public Printery(TestShard? shard = null)
    {
        Shard = shard ?? new TestShard(EntityMachine.Definition.Version);
        Shard.Policy = new OutboxPolicy { MostInFlight = 64 };
        Shard.Paused = PausedQueues.None.With("mail", isPaused: true);
        Deploy(typeof(Book));
    }

    public TestShard Shard { get; }

    public List<Attempt> Running { get; } = [];

    /// <summary>All calls to the press so far.</summary>
    public List<OwedItem> Calls { get; } = [];

    public List<string> DeadLetters { get; } = [];

    public LogLines Log { get; } = [];

    /// <summary>The name of the messages that become dead letters without being handled.</summary>
    public string? GivesUp { get; set; }

    /// <summary>The messages that wait at the head of their lanes, as if their delivery were slow.</summary>
    public Predicate<Message> Delays { get; set; } = _ => false;

    public IEnumerable<Attempt> Delayed => _deliveries.Where(attempt => Delays(attempt.Item.Call.Message));

    public int LargestCommitBytes { get; set; }

    public EntityTables Tables => Shard.Machine.Tables;

    public BookState Book => (BookState)_build.Require("book").Read("a", Tables.RowOf(BookKey.Span).State);

    public string Summary => $"{Book.Step}: {string.Join(", ", Book.Seen)}";

    public OwedItem[] Mail => [.. OwedListing.ReadAll(Tables).Where(item => item.Queue == "mail")];

    public static string TextOf(OwedItem call) => JsonElement.Parse(call.Call.Message.Json.Span).EnumerateObject().First().Value.GetString()!;

    public void Deploy(Type book, bool hasSheets = true)
    {
        _build = new EntityTypes();
        _build.Add(book, "book");
        if (hasSheets)
        {
            _build.Add(typeof(Sheet), "sheet");
        }
    }

    /// <summary>Returns what puts the entities back as they are now, and releases them.</summary>
    public Action Export(params string[] entities)
    {
        BackupEntity[] lines = Array.ConvertAll(entities, entity => Shard.Export(entity));
        return () =>
        {
            Shard.PutBack(lines, id: Tables.Clock);
            Shard.Release();
        };
    }

    public Task AskAsync(object request) => HandleAsync(new EntityCall { Key = BookKey, Message = Encode(request) }, new Origin(), id: null);

    public void Send(object message) => Shard.Commit("shop/a", TestShard.Sending(new Send { Entity = BookKey, Message = Encode(message) }));

    public async Task PublishAsync(Publish order, params string[] texts)
    {
        await AskAsync(new AddPages(texts));
        Send(order);
        await DeliverAsync();
    }

    /// <summary>Stores the answer to a running call, and delivers nothing. The text "bad" is refused.</summary>
    public void End(string text, string? reply = null)
    {
        Attempt call = Running.First(each => TextOf(each.Item) == text);
        DeliveryResult result = text switch
        {
            "bad" => DeliveryResult.Refused("No."),
            "garbled" => DeliveryResult.Delivered with { Answer = "{"u8.ToArray() },
            _ => ServiceAnswers.Done(reply ?? text.ToUpperInvariant()),
        };
        Running.Remove(call);
        Shard.End(call, new AttemptResult(new Settlement { Answer = ServiceAnswers.Encode(result) }, DeliveryOutcome.Delivered));
        Plan();
    }

    public async Task AnswerAsync(params string[] texts)
    {
        foreach (string text in texts)
        {
            End(text);
            await DeliverAsync();
        }
    }

    public async Task AnswerAllAsync(bool newestFirst = false)
    {
        await DeliverAsync();
        while (Running.Count > 0)
        {
            End(TextOf(Running[newestFirst ? ^1 : 0].Item));
            await DeliverAsync();
        }
    }

    /// <summary>Lets the running attempts fail, so that those which were cancelled end.</summary>
    public Task BreakOffAsync()
    {
        Running.ForEach(call => Shard.End(call, AttemptResult.Failed("It was broken off.")));
        Running.Clear();
        return DeliverAsync();
    }

    /// <summary>Handles timers and messages until none can go on. Timers go first.</summary>
    public async Task DeliverAsync()
    {
        for (bool hasProgress = true; hasProgress;)
        {
            hasProgress = false;
            Plan();
            foreach (Attempt attempt in _deliveries.OrderBy(each => each.Item.Queue != OwedQueues.Timers).ToArray())
            {
                if (await TryDeliverAsync(attempt) is { } result)
                {
                    _deliveries.Remove(attempt);
                    Shard.End(attempt, result);
                    hasProgress = true;
                }
            }
        }
    }

    private void Plan()
    {
        Shard.Wait(0);
        foreach (Attempt attempt in Shard.Plan())
        {
            (attempt.Item.Queue == "press" ? Running : _deliveries).Add(attempt);
            Calls.AddRange(attempt.Item.Queue == "press" ? [attempt.Item] : []);
        }
    }

    private Message Encode(object request) => new(_build.Require("book").HandlerOf(request).Encode(request)) { Context = MessageContexts.Capture() };

    private async Task<AttemptResult?> TryDeliverAsync(Attempt attempt)
    {
        if (Delays(attempt.Item.Call.Message))
        {
            return null;
        }

        if (attempt.Item.Call.Message.Name == GivesUp)
        {
            return AttemptResult.Dead("The method throws.");
        }

        Origin origin = Shard.OriginOf(attempt).Clone();
        ByteString id = attempt.Item.Id;
        if (attempt.Item.Call.Message.Name == StepSignal.Probe)
        {
            // Only a runtime gives a probe a random id.
            origin.Receipt = id = EffectIds.Derive(id, $"{attempt.Item.Number}");
        }

        ServiceAnswer reply;
        try
        {
            reply = new ServiceAnswer { Body = await HandleAsync(attempt.Item.Call, origin, id) };
        }
        catch (Exception wait) when (wait is EarlierWaitException or EntityException { Failure: EntityFailure.UnknownRequest })
        {
            return null;
        }
        catch (RefusedException refusal)
        {
            reply = new ServiceAnswer { Refusal = refusal.Message };
            DeadLetters.AddRange(Questions.IsQuestion(attempt.Item) ? [] : [attempt.Item.Call.Message.Name]);
        }

        return new AttemptResult(new Settlement { Answer = Questions.IsQuestion(attempt.Item) ? reply : null }, DeliveryOutcome.Delivered);
    }

    private async Task<ByteString> HandleAsync(EntityCall call, Origin origin, ByteString? id)
    {
        EntityType type = _build.Find(call.Key.Span)!;
        EntityRow row = Tables.RowOf(call.Key.Span);
        if (call.Message is { Name: StepSignal.Start } or { Answer: not null }
            && ReceiptTable.FirstReply(Tables, call.Key.Span, row, origin, out _) is { } first)
        {
            return first.Json;
        }

        var services = new HandlerServices(Application: null, TimeProvider.System)
        {
            Flows = new FlowHost(Log),
            Source = new(HasIds: true, origin, id),
            Cause = id is null ? HandlerCause.Client : HandlerCause.Message,
            WaitEnds = StepsFeature.Read(Tables, call.Key),
        };
        var stored = new StoredState(row.State, Items: EntityItems.Of(row, read => Task.FromResult(ItemRows.Read(Tables, call.Key.Span, read))));
        var now = DateTimeOffset.FromUnixTimeMilliseconds((long)Shard.Now);
        (Outcome outcome, _) = await type.RunAsync(type.IdOf(call.Key), stored, call.Message, services, now: now);
        outcome.Origin = origin;
        outcome.FitTo(Shard.State.MachineVersion, row.State);
        LargestCommitBytes = Math.Max(LargestCommitBytes, outcome.CalculateSize());
        var commit = new Commit { ExpectedVersion = row.Version, Version = row.Version + 1, Outcomes = { outcome } };
        commit.ExpectedPutBack = Members.PutBackOf(Tables, call.Key.Span);
        Assert.NotEqual(Verdict.Conflict, Shard.Apply(new EntityRequest { Key = call.Key, Commit = commit }));
        return outcome.Reply.Json;
    }
}

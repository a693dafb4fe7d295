using System.Globalization;
using System.IO.Hashing;
using System.Text;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// One wait for several calls or for children, during one run of a handler.
/// Invariant: each item that was started is running, or its answer is held, or that was handed on once. See docs/design/children.md.
/// </summary>
internal sealed class FanOut(FanOutRow row, HandlerContext context, StepStore store, StepSends sends)
{
    // What one commit sends, unless a single item is larger.
    private const int BatchBytes = 64 * 1024;

    private const string RequestsPrefix = "request ";

    public FanOutRow Row => row;

    /// <summary>Whether this commit has begun it, so that its list is not stored yet.</summary>
    public bool IsNew { get; init; }

    /// <summary>Whether something has happened to it that may let it go on.</summary>
    public bool MayGoOn { get; set; }

    public bool HasAllAnswers => row.Started == row.Count && row.Running.Count == 0;

    public bool HasNextAnswer => row.Each.Length > 0 && row.Taken < row.Started && !row.Running.Any(item => item.Index == row.Taken);

    private bool CanStart => row.Phase == FanOutPhase.Open && (Unsent is not null || (row.Started < row.Count && row.Running.Count < row.AtOnce));

    private RunningItem? Unsent => row.Running.FirstOrDefault(static item => item.IsUnsent);

    private bool HasWork => row.Phase switch
    {
        FanOutPhase.Open => CanStart || HasNextAnswer,
        FanOutPhase.Left => row.Held > 0,
        _ => row.Phase == FanOutPhase.Won,
    };

    private string OwnAnswersPrefix => $"{StepItems.AnswersPrefix}{row.Tag:x16} ";

    public static string KeyOfLeft(ulong tag) => $"left {tag:x16}";

    public RunningItem? Find(ulong tag) => row.Running.FirstOrDefault(item => item.Tag == tag);

    public void StoreRequests(Send[] requests)
    {
        for (int index = 0; index < requests.Length; index++)
        {
            store.Requests.Set(KeyOfRequest(index), requests[index]);
        }
    }

    /// <summary>Fills the window, as far as one commit may.</summary>
    /// <param name="isAlone">Whether no handler or step shares the commit, so that an item of any size fits.</param>
    public async ValueTask StartAsync(bool isAlone)
    {
        while (CanStart)
        {
            RunningItem? item = Unsent;
            Send request = await ReadRequestAsync(item?.Index ?? row.Started).ConfigureAwait(true);
            if (sends.Bytes + request.CalculateSize() > BatchBytes && !(isAlone && sends.Bytes == 0))
            {
                return;
            }

            Start(item ?? await AddItemAsync(request.Subject).ConfigureAwait(true), request);
        }
    }

    /// <param name="end">The answer of a call, or the news of a child's end or refusal.</param>
    public async ValueTask HoldAsync(RunningItem item, Message end)
    {
        var answer = new Message { Name = row.Answer, Json = end.Json, Answer = end.Answer.Clone(), Context = row.Context };
        answer.StepTag = StepTags.AsLate(item.Tag);
        if (row.HasChildType)
        {
            Message? request = await store.Main.FindAsync(KeyOfRequest(item.Index), Message.Parser).ConfigureAwait(true);
            answer.Json = request?.Json ?? throw StepMap.Damaged();
            answer.Answer.Entity = StepItems.IdOfChild(row, item);
            store.Main.Set(KeyOfRequest(item.Index), row: null);
        }

        if (end.Name == StepSignal.Started)
        {
            store.Children.Set(KeyOfLink(item), row: null);
        }

        store.Main.Set(KeyOfAnswer(item.Index), new Send { Message = answer, Cause = EffectIds.OfAnswer(CauseOf(item)) });
        row.Running.Remove(item);
        row.Held++;
        MayGoOn = true;
    }

    /// <summary>Removes the held answers from an index on, as far as they are enumerated. Each has the cause of the work that follows.</summary>
    public async IAsyncEnumerable<Send> TakeAsync(int from)
    {
        // Mostly only this one is wanted. A scan would run on through the deleted requests of all earlier children, until RocksDB compacts them.
        if (await store.Main.FindAsync(KeyOfAnswer(from), Send.Parser).ConfigureAwait(true) is { } first)
        {
            RemoveAnswer(from);
            yield return first;
        }

        await foreach (Item held in store.Main.ReadAsync(OwnAnswersPrefix, KeyOfAnswer(from + 1)).ConfigureAwait(true))
        {
            RemoveAnswer(int.Parse(held.Key.Span[OwnAnswersPrefix.Length..], CultureInfo.InvariantCulture));
            yield return StepMap.Decode(held, Send.Parser);
        }
    }

    public async ValueTask ReleaseLateAnswersAsync()
    {
        int bytes = 0;
        await foreach (Send held in TakeAsync(from: 0).ConfigureAwait(true))
        {
            sends.AddLate(held);
            bytes += held.CalculateSize();
            if (bytes > BatchBytes)
            {
                return;
            }
        }

        row.Held = 0;
    }

    public void Leave(bool mustCancel)
    {
        foreach (RunningItem item in mustCancel || row.CancelsOnLeave ? row.Running : [])
        {
            if (row.HasChildType)
            {
                TellChild(item, StepSignal.Cancel);
            }
            else
            {
                context.CancelCall(StepTags.NameOfCall(item.Tag, item.Nonce));
            }
        }

        row.Phase = FanOutPhase.Left;
        Restart();
    }

    /// <summary>Relies no longer on its last message to itself, which may be a dead letter.</summary>
    public void Restart()
    {
        row.IsContinuing = false;
        MayGoOn = true;
    }

    public void TellChild(RunningItem item, string signal) => sends.AddAsNew(new Send
    {
        Entity = StepItems.KeyOfChild(row, item),
        Message = new StepSignal(item.Tag, sends.Self.ToStringUtf8()).ToMessage(signal, row.Context),
    });

    /// <summary>Asks for a further commit if there is more to do.</summary>
    public void Finish()
    {
        if (MayGoOn && HasWork && !row.IsContinuing)
        {
            // In a lane of its own, it passes the late answers that wait for the next step.
            Message next = new StepSignal(row.Tag).ToMessage(StepSignal.Next, row.Context, new ServiceAnswer { Body = ByteString.Empty });
            sends.AddAsNew(new Send { Entity = sends.Self, Message = next, IsUnordered = true });
            row.IsContinuing = true;
        }

        if (MayGoOn && row.Phase == FanOutPhase.Left)
        {
            store.Main.Set(KeyOfLeft(row.Tag), row is { Held: 0, Running.Count: 0 } ? null : row);
        }
    }

    private void RemoveAnswer(int index)
    {
        store.Main.Set(KeyOfAnswer(index), row: null);
        row.Taken = index + 1;
        row.Held--;
    }

    private string KeyOfRequest(int index) => $"{RequestsPrefix}{row.Tag:x16} {index:D7}";

    private string KeyOfAnswer(int index) => $"{OwnAnswersPrefix}{index:D7}";

    private string KeyOfLink(RunningItem item) => $"{row.Visit:x16} {row.Tag:x16} {item.Index:D7}";

    private ByteString CauseOf(RunningItem item) => EffectIds.Derive(row.Cause, item.Identity.ToBase64());

    private ByteString IdentityOf(string label) => ByteString.CopyFrom(XxHash128.Hash([.. row.Cause.Span, .. Encoding.UTF8.GetBytes(label)]));

    private async ValueTask<Send> ReadRequestAsync(int index)
    {
        if (row.List.Length == 0)
        {
            return await store.Requests.FindAsync(KeyOfRequest(index), Send.Parser).ConfigureAwait(true) ?? throw StepMap.Damaged();
        }

        CollectionType list = context.Type.Collections.GetValueOrDefault(row.List) ?? throw StepRunner.Missing($"list '{row.List}'");
        ByteString key = ItemKeys.Of(index);
        Item item = await StepMap.FindAsync(context.Items, context.Items.Find(row.List), key).ConfigureAwait(true) ?? throw StepMap.Damaged();
        object? request = list.Codec.Decode(item.Value.Span, out UnknownMember? unknown);
        return unknown is null ? FanOutPlan.Prepare(context, row, request) : throw StepRunner.Missing($"member '{unknown.Path}' in '{row.List}'");
    }

    /// <summary>An item's identity follows from its subject or its index, and never from the answer that has made room for it.</summary>
    private async ValueTask<RunningItem> AddItemAsync(string subject)
    {
        var item = new RunningItem { Index = row.Started, Identity = IdentityOf($"item {row.Started}") };
        if (subject.Length > 0)
        {
            string key = $"subject {IdentityOf(subject).ToBase64()}";
            RunningItem? before = await store.Requests.FindAsync(key, RunningItem.Parser).ConfigureAwait(true);
            item.Identity = IdentityOf($"about {subject}\0{before?.Identity.ToBase64()}");
            store.Requests.Set(key, item);
        }

        item.Tag = FindFreeTag(item.Identity);
        row.Started++;
        row.Running.Add(item);
        return item;
    }

    private ulong FindFreeTag(ByteString identity)
    {
        ulong tag = 0;
        for (int attempt = 0; tag == 0 || Find(tag) is not null; attempt++)
        {
            tag = StepTags.OfItem(row, identity, attempt);
        }

        return tag;
    }

    private void Start(RunningItem item, Send send)
    {
        Message request = send.Message;
        item.IsUnsent = false;
        item.Nonce = sends.NewNonce();
        if (row.HasChildType)
        {
            send.Entity = StepItems.KeyOfChild(row, item);
            send.WantsAnswer = true;
            var start = new StepSignal(item.Tag, sends.Self.ToStringUtf8(), item.Nonce, HasGivenId: row.HasGivenId);
            send.Message = start.ToMessage(StepSignal.Start, row.Context);
            send.Message.Parts.Add(request);
            store.Main.Set(KeyOfRequest(item.Index), request);
            store.Children.Set(KeyOfLink(item), new Send { Entity = send.Entity });
        }
        else
        {
            send.Name = StepTags.NameOfCall(item.Tag, item.Nonce);
            send.Message.Context = row.Context;
        }

        send.Message.StepTag = item.Tag;
        send.Cause = CauseOf(item);
        sends.Add(send);
        if (context.Copies is { } copies)
        {
            object copy = ServiceRequests.Read(context.Type.HandlerNamed(row.Answer).Message.GenericTypeArguments[0], request.Json.Memory);
            string target = row.HasChildType ? StepItems.IdOfChild(row, item) : row.Destination;
            copies.Sent.Add((copies.ChildClasses.GetValueOrDefault(row.ChildType), target, copy));
        }
    }
}

using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.StepRequests;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>What the line of a process says about the children that it had started by the time of the backup.</summary>
internal sealed class ImportedProcess
{
    // A backup can lack what happened a moment before its time.
    private const ulong MarginMs = 60_000;

    private readonly HashSet<ulong> _knownChildren;

    /// <param name="asOf">The time of the backup.</param>
    /// <param name="stateClock">Of the last message that the line's state has had.</param>
    public ImportedProcess(ByteString key, PutBack line, ulong asOf, ulong stateClock)
    {
        Key = key;
        AsOf = asOf;
        ulong firstClock = Math.Max(stateClock, (asOf - Math.Min(asOf, MarginMs)) << StreamRequests.ClockCounterBits);
        NewerStartsFrom = ByteString.CopyFrom(StepRequestKeys.NameOfStart(firstClock));
        IEnumerable<Item> links = line.Collections.Where(static each => each.Name == StepItems.Children).SelectMany(static each => each.Items);
        _knownChildren = [.. links.Select(static link => StepItems.TryDecode(link.Value, Send.Parser)).OfType<Send>().Select(ReceiverOf)];
        StartsUnderWay =
        [
            .. line.Awaited.Where(work => work.Send is { WantsAnswer: true, Message.Name: StepItems.StartMessage } && work.Owner == HashOf(key))
                .Select(static work => new StepTarget { Receiver = ReceiverOf(work.Send), Child = work.Send.Entity, Start = work.Id }),
        ];
    }

    public ByteString Key { get; }

    public ulong AsOf { get; }

    /// <summary>The line's state has made all starts that come before this position among the process's targets.</summary>
    public ByteString NewerStartsFrom { get; }

    public StepTarget[] StartsUnderWay { get; }

    public static bool IsStateOfOne(ByteString state) => state.Span.IndexOf("\"stepCount\""u8) >= 0;

    /// <summary>As in <see cref="StepTarget.Receiver"/>.</summary>
    public static ulong HashOf(ByteString key) => EffectIds.OwnerOf(key.Span);

    public static ByteString ReceiptOf(StepTarget start) => EffectIds.ReceiptOf(new OwedItem { Id = start.Start });

    public bool Knows(StepTarget start) => _knownChildren.Contains(start.Receiver);

    private static ulong ReceiverOf(Send send) => HashOf(send.Entity);
}

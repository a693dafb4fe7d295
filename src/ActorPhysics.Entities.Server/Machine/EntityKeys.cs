using System.Buffers.Binary;
using System.Collections.Frozen;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>The tables of the <c>entities</c> machine's store, by the first byte of their keys. One <see cref="Feature"/> owns each.</summary>
internal enum EntityTable : byte
{
    Clocks = (byte)'!',
    EpochGaps = (byte)'"',
    Catalog = (byte)'#',
    Queues = (byte)'$',
    Transit = (byte)'%',
    MovingErasures = (byte)'&',

    // From here on, each key names an entity and moves with it.
    AwaitedAnswers = (byte)'a',
    Bases = (byte)'b',
    Items = (byte)'c',
    DueTimers = (byte)'d',
    Entities = (byte)'e',
    Feed = (byte)'f',
    DroppedCollections = (byte)'g',
    Histories = (byte)'h',
    Indexes = (byte)'i',
    Gathers = (byte)'j',
    OrderedIndexes = (byte)'k',
    Lanes = (byte)'l',
    TimerCancellations = (byte)'m',
    NamedCalls = (byte)'n',
    Followers = (byte)'o',
    ErasedInFeed = (byte)'p',
    QueueIndex = (byte)'q',
    Receipts = (byte)'r',
    Tombstones = (byte)'s',
    Timers = (byte)'t',
    PastStates = (byte)'u',
    EventFeed = (byte)'v',
    Deadlines = (byte)'w',
    Sweeps = (byte)'x',
    Erasures = (byte)'y',
    DeadLetters = (byte)'z',
    PutBacks = (byte)'{',
    Pauses = (byte)'|',
    ArrivingTimers = (byte)'}',
    StepAnswers = (byte)'~',
    Gates = 0x90,
    CallEnds = 0x91,
    StepRequests = 0x92,
    KeptRepeats = 0x93,
    RepeatExpiries = 0x94,
    LetterOrder = 0xA0,
    FormerChildren = 0xA1,
    Members = 0xA2,
    Replacements = 0xA3,
}

/// <summary>Builds and takes apart store keys. An entity's key is UTF-8 without a zero byte, and numbers are big-endian.</summary>
internal static class EntityKeys
{
    /// <summary>What precedes the entity in a key from <see cref="Timed"/>.</summary>
    public const int TimedBytes = 1 + sizeof(ulong);

    /// <summary>The tables from this one on move with their entities, and those before it belong to the shard.</summary>
    public const byte FirstMovingTable = (byte)'a';

    private static readonly FrozenDictionary<byte, EntityOffset> EntityOffsets =
        Feature.All.SelectMany(feature => feature.Tables).ToFrozenDictionary(table => (byte)table.Id, table => table.EntityAt);

    public static byte[] Row(ReadOnlySpan<byte> entity) => [(byte)EntityTable.Entities, .. entity];

    public static byte[] Owned(EntityTable table, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> name) => Join([(byte)table], entity, name);

    public static byte[] Timed(EntityTable table, ulong time, ReadOnlySpan<byte> entity = default, ReadOnlySpan<byte> name = default)
    {
        Span<byte> head = stackalloc byte[TimedBytes];
        head[0] = (byte)table;
        BinaryPrimitives.WriteUInt64BigEndian(head[1..], time);
        return Join(head, entity, name);
    }

    public static byte[] Feed(ulong clock, ulong group, ReadOnlySpan<byte> entity)
    {
        Span<byte> head = stackalloc byte[TimedBytes + sizeof(ulong)];
        head[0] = (byte)EntityTable.Feed;
        BinaryPrimitives.WriteUInt128BigEndian(head[1..], new UInt128(clock, group));
        return [.. head, .. entity];
    }

    public static byte[] Index(ReadOnlySpan<byte> member, ReadOnlySpan<byte> value, ReadOnlySpan<byte> entity)
    {
        int scope = member.Length + 1 + value.Length;
        return [.. Join([(byte)EntityTable.Indexes, (byte)(scope >> 8), (byte)scope], member, value), .. entity];
    }

    public static ulong TimeOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadUInt64BigEndian(key[1..]);

    public static ulong GroupOf(ReadOnlySpan<byte> feedKey) => BinaryPrimitives.ReadUInt64BigEndian(feedKey[TimedBytes..]);

    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> timedKey) => timedKey[(TimedBytes + EntityOf(timedKey).Length + 1)..];

    public static ReadOnlySpan<byte> EntityOf(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> rest = key[EntityOffsets[key[0]](key)..];
        return rest.IndexOf((byte)0) is var end and >= 0 ? rest[..end] : rest;
    }

    /// <summary>The first key after all that differ from this one only in what follows its entity.</summary>
    public static byte[] AfterEntity(ReadOnlySpan<byte> key) => [.. key[..EntityOffsets[key[0]](key)], .. EntityOf(key), 1];

    private static byte[] Join(ReadOnlySpan<byte> head, ReadOnlySpan<byte> beforeZero, ReadOnlySpan<byte> afterZero)
    {
        byte[] key = new byte[head.Length + beforeZero.Length + 1 + afterZero.Length];
        head.CopyTo(key);
        beforeZero.CopyTo(key.AsSpan(head.Length));
        afterZero.CopyTo(key.AsSpan(key.Length - afterZero.Length));
        return key;
    }
}

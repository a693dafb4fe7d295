using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Diagnostics;
using System.Reflection;
using System.Text;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Serialization.Graphs;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Types;

/// <summary>A registered entity class. It turns a state and a message into an outcome, for activations, transactions and unit tests alike. Thread-safe.</summary>
internal sealed class EntityType
{
    /// <summary>Of all that one call stores and sends.</summary>
    public const int MaxOutcomeBytes = 768 * 1024;

    // A state that release 0.5.0 could store keeps its bytes, so that release finds it also by an index that this build lacks.
    private const int MinCompactedBytes = StoredCodec.MaxValueBytes + 1;

    private readonly Dictionary<string, Handler> _byName = new(StringComparer.Ordinal);
    private readonly Dictionary<Type, Handler> _byMessage = [];

    // Null if this process has only the contracts. It then describes each request when it first meets it.
    private readonly ObjectFactory? _create;
    private readonly ConcurrentDictionary<Type, Handler> _contracts = [];
    private readonly bool _needsServices;
    private readonly bool _hasSteps;
    private readonly byte[] _stamp;
    private readonly StateIndex[] _rebuilt;
    private readonly string[] _indexedNames;

    /// <summary>Describes an entity whose class only the nodes have.</summary>
    /// <param name="state">Null if no state is read.</param>
    /// <exception cref="NotSupportedException">The state cannot be stored.</exception>
    public EntityType(EntityTypes types, string name, Type? state)
    {
        (Types, Class, Name, State) = (types, typeof(Entity), name, state ?? typeof(UnknownState));
        StateCodec = ValueCodec.Of(State, JsonRole.State);
        Indexes = StateCodec.Problem is { } problem ? throw new NotSupportedException(problem) : StateIndex.Of(StateCodec);
        OrderedIndexes = OrderedIndex.Of(StateCodec);
        Graph = StateCodec.Graph;
        Prefix = ByteString.CopyFromUtf8($"{name}/");
        int[] steps = StateCodec.LatestSteps;
        _hasSteps = steps.Length > 0;
        StateIndex[] indexed = [.. Indexes, .. OrderedIndexes.SelectMany(index => index.Members)];
        IEnumerable<Meaning> ofIndexes = indexed.SelectMany(member => new[] { member.Meaning, member.Spellings }).OfType<Meaning>().Distinct();
        ofIndexes = UnkeyedValues.MayBeIn(OrderedIndexes) ? ofIndexes.Append(UnkeyedValues.AreMarked) : ofIndexes;
        Meaning[] meanings = [.. ofIndexes, .. _hasSteps ? [Meanings.Of(string.Join(',', steps))] : (Meaning[])[]];
        Schema = new TypeSchema { Name = name, Meanings = { meanings.OrderBy(meaning => meaning.Hashes[0]) } };
        uint[] legacy = [.. indexed.Select(member => member.LegacyHash).OfType<uint>().Distinct().Order()];
        uint[] extras = legacy is [] ? [] : [.. legacy, Meanings.LegacyMark];

        // These let the previous build go on giving out unique values beside the states that this one writes.
        IEnumerable<uint> kept =
            OrderedIndexes.Where(index => index.IsUnique).SelectMany(index => index.Members).SelectMany(member => member.KeptMeanings);
        _stamp = Meanings.StampOf([.. Schema.Meanings.Select(meaning => meaning.Hashes[0]), .. extras, .. kept.Distinct()]);
        _rebuilt = Array.FindAll(indexed, member => member.MayBeLeftOut);
        _indexedNames = [.. indexed.Select(member => member.StoredName).Distinct(StringComparer.Ordinal)];
    }

    /// <exception cref="NotSupportedException">The class cannot be an entity.</exception>
    public EntityType(EntityTypes types, Type entity, string name)
        : this(types, name, EntityClasses.StateOf(entity))
    {
        Class = entity;
        EditedTypes.OfProcess?.Watch(entity);
        Process = ProcessType.Of(entity, State);
        Collections = CollectionType.DeclaredBy(entity);
        Rules = new TypeRules
        {
            Name = name,
            IsSharedByTenants = entity.IsDefined(typeof(SharedByTenantsAttribute)),
            Collections = { Collections.Keys.Order(StringComparer.Ordinal) },
            RemovedCollections =
                { entity.GetCustomAttributes<RemovedMemberAttribute>().Select(removed => removed.Name) },
        };
        _create = ActivatorUtilities.CreateFactory(entity, []);
        _needsServices = entity.GetConstructors().Any(each => each.GetParameters().Length > 0);
        const BindingFlags All = BindingFlags.Instance | BindingFlags.Static | BindingFlags.FlattenHierarchy | BindingFlags.Public | BindingFlags.NonPublic;
        foreach (Handler handler in entity.GetMethods(All).Where(method => method.Name is "Handle" or "HandleAsync").Select(method => new Handler(method)))
        {
            _byMessage[handler.Message] = _byName.TryAdd(handler.Name, handler) ? handler : throw new NotSupportedException($"It handles two messages named {handler.Name}.");
        }

        if (_byName.Count == 0 && Process is not { CanBeChild: true })
        {
            throw new NotSupportedException("It has no method named Handle or HandleAsync.");
        }

        foreach (Handler ofStep in Process?.Answers.Append(new Handler(typeof(StepDue)) { Name = StepDue.MessageName }) ?? [])
        {
            _byName.TryAdd(ofStep.Name, ofStep);
            _byMessage.TryAdd(ofStep.Message, ofStep);
        }
    }

    public EntityTypes Types { get; }
    public Type Class { get; }
    public string Name { get; }
    public Type State { get; }
    public ValueCodec StateCodec { get; }

    /// <inheritdoc cref="StoredCodec.Graph"/>
    public StateGraph? Graph { get; }

    /// <summary>Null if no state is kept.</summary>
    public ReadingHandlers? Readers => Graph is null ? null : field ??= new ReadingHandlers(Class, Graph);

    public IReadOnlyDictionary<string, CollectionType> Collections { get; } = FrozenDictionary<string, CollectionType>.Empty;
    public StateIndex[] Indexes { get; }
    public OrderedIndex[] OrderedIndexes { get; }

    /// <summary>False if only the nodes can run its handlers.</summary>
    public bool HasCode => _create is not null;

    /// <summary>Null unless it is a process.</summary>
    public ProcessType? Process { get; }

    public bool IsProcess => Process is not null;

    /// <summary>Empty without code.</summary>
    public TypeRules Rules { get; } = new();

    public TypeSchema Schema { get; }

    /// <summary>What all its keys begin with.</summary>
    public ByteString Prefix { get; }

    public ByteString KeyOf(string id) => PrefixOf(Names.RequirePartition(Name, id));

    /// <summary>What the keys of the ids with this start begin with.</summary>
    public ByteString PrefixOf(string start) => ByteString.CopyFromUtf8($"{Name}/{Names.RequireId(start)}");

    public string IdOf(ByteString key) => Encoding.UTF8.GetString(key.Span[(Name.Length + 1)..]);

    public Handler HandlerOf(object message)
    {
        ArgumentNullException.ThrowIfNull(message);
        RequireUnedited();
        return HasCode
            ? _byMessage.GetValueOrDefault(message.GetType()) ?? throw NoHandler(message.GetType().ToString())
            : _contracts.GetOrAdd(message.GetType(), static request => new Handler(request));
    }

    public Handler? FindHandler(string name) => _byName.GetValueOrDefault(name) ?? (IsProcess ? StepSignal.FindHandler(name) : null);

    /// <summary>Whether it is a late answer that no handler takes, in this attempt or any later one.</summary>
    public bool Ignores(Message message) =>
        (AnswerNames.IsLateAnswer(message) || (StepTags.IsLate(message.StepTag) && StepTags.NeedsNoHandler(message)))
        && FindHandler(message.Name) is null;

    public Handler HandlerNamed(string name) => FindHandler(name) ?? throw NoHandler(name);

    /// <summary>The start of a child is read as the request that it carries, so that filters see that.</summary>
    public object Decode(Handler handler, Message message) => message is { Name: StepSignal.Start, Parts: [var request] }
        ? (Process!.FindStart(request.Name) ?? throw StepRunner.Missing($"step Start({request.Name})")).Answer!.Decode(request)
        : handler.Decode(message);

    /// <exception cref="EntityException">No handler takes the answer. A step takes only that to its own request.</exception>
    public void RequireMethod(string answer)
    {
        if (!HandlerNamed(answer).HasMethod)
        {
            throw new EntityException(
                EntityFailure.UnknownRequest, $"Only a step of '{Name}' takes {answer}. Name that step with 'then', or add a handler.");
        }
    }

    /// <summary>The same failure, with the entity's name. The original is its inner exception.</summary>
    public EntityException About(string id, EntityException fault) => new(fault.Failure, $"Entity '{Name}/{id}': {fault.Message}", fault);

    /// <exception cref="EntityException">This build cannot read the state.</exception>
    public object Read(string id, ByteString stored) => Naming(id, () => StateCodec.Decode(stored.Span)!);

    /// <summary>As the other overload, for a reader that may be a node.</summary>
    public object Read(string id, ByteString stored, CrashGuard guard) =>
        MayMigrate(stored) ? guard.Run(Work.MigrationOf(KeyOf(id)), () => Read(id, stored)) : Read(id, stored);

    /// <exception cref="EntityException">This build cannot read the state without a loss.</exception>
    public LoadedState Load(string id, ByteString stored) => Naming(id, () => new LoadedState(StateCodec, stored));

    /// <summary>Returns what to store, or null if the state has not changed.</summary>
    public ByteString? Save(string id, LoadedState loaded, object state, bool evenIfUnchanged) =>
        Naming(id, () => loaded.Save(state, evenIfUnchanged)) is { } json ? WithStamp(Compact(json)) : null;

    /// <summary>Returns the same state as this build writes it.</summary>
    /// <param name="mayKeepNested">Whether nested objects may have members that this build does not know.</param>
    /// <exception cref="EntityException">This build cannot read the state, or not store it again.</exception>
    public ByteString Rewrite(string id, ByteString stored, bool mayKeepNested)
    {
        ReadOnlySpan<byte> bare = StateStamp.Remove(stored.Span);
        if (bare.Length <= StoredCodec.MaxValueBytes && Graph?.TryRewrite(bare) is { } escaped
            && Compact(escaped) is { Length: <= StoredCodec.MaxValueBytes } compact)
        {
            return WithStamp(compact);
        }

        LoadedState state = Load(id, stored);
        if (!mayKeepNested && state.ObstacleToChange is EntityException obstacle)
        {
            throw About(id, obstacle);
        }

        ByteString json = Save(id, state, state.Value, evenIfUnchanged: true)!;
        return json.Length <= MaxOutcomeBytes
            ? json
            : throw About(id, new EntityException(EntityFailure.TooLarge, $"The state would grow to {json.Length} bytes."));
    }

    /// <summary>Gives a state its stored spelling. Shards index the raw JSON of a member, so indexed ones keep their escapes.</summary>
    public ByteString Compact(ByteString escaped) => escaped.Length < MinCompactedBytes ? escaped : JsonEscapes.CompactExcept(escaped, _indexedNames);

    public ByteString WithStamp(ByteString state)
    {
        byte[] stamp = UnkeyedValues.AreIn(state, OrderedIndexes) ? [.. _stamp, .. Meanings.StampOf(UnkeyedValues.Mark)] : _stamp;
        if (_rebuilt.Length > 0 && Array.Exists(_rebuilt, member => IndexedMember.JsonIn(state.Span, member.StoredName) is null))
        {
            stamp = [.. stamp, .. Meanings.StampOf(Meanings.LeftOutMark)];
        }

        return stamp is []
            ? state
            : UnsafeByteOperations.UnsafeWrap(StateStamp.Add(state.Span, stamp, _hasSteps));
    }

    public Commit NewCommit(ulong expectedVersion)
    {
        var commit = new Commit { ExpectedVersion = expectedVersion };
        foreach (StateIndex index in Indexes)
        {
            commit.Indexes.Add(index.StoredName);
        }

        for (int i = 0; i < OrderedIndexes.Length; i++)
        {
            commit.OrderedIndexes.Add(OrderedIndexes[i].StoredName);
        }

        return commit;
    }

    /// <summary>Says which service the constructor lacks, so that the start fails rather than the first call. Null if it lacks none.</summary>
    public string? MissingService(IServiceProviderIsService registered)
    {
        return Class.GetConstructors() is [var only] && Array.Find(only.GetParameters(), IsMissing) is { } missing
            ? $"entity {Class.Name} needs the service {missing.ParameterType.Name}, which is not registered"
            : null;

        bool IsMissing(ParameterInfo each) => !each.HasDefaultValue && !each.IsDefined(typeof(FromKeyedServicesAttribute)) && each.ParameterType != typeof(TimeProvider)
            && !registered.IsService(each.ParameterType);
    }

    /// <summary>Runs the handler on a copy of the state, and throws what it throws.</summary>
    /// <param name="copies">Null except in a unit test.</param>
    public async ValueTask<(Outcome Outcome, StoredState After)> RunAsync(
        string id,
        StoredState stored,
        Message message,
        HandlerServices services,
        HandlerRecord? copies = null,
        DateTimeOffset? now = null)
    {
        if (message.Name.Length == 0)
        {
            var expiry = new Outcome { Deleted = true, Reply = new CallReply() };
            await StepWork.AddToDeletionAsync(expiry, this, id, stored.Items, services).ConfigureAwait(false);
            return (expiry, new StoredState(ByteString.Empty));
        }

        if (message.Name == StepItems.EraseMessage && services.Cause == HandlerCause.Message)
        {
            return await StepWork.EraseAsChildAsync(this, id, stored, message, services).ConfigureAwait(false);
        }

        services.Flow?.FirstState = stored.Bytes;
        using RequestValues.Scope values = message.Context.Enter();
        using Activity? span = EntitySpans.StartHandler(Name, id, message, services.Cause);
        try
        {
            if (services is { Entities.Crashes: { } guard, Flow: { Entity: { } key } flow })
            {
                flow.Guarded = await guard.BeginAsync(Work.Of(WorkKind.Handler, key, message), services.Flows).ConfigureAwait(false);
            }

            (Outcome Outcome, StoredState After) result = await HandleAsync(id, stored, message, services, copies, now).ConfigureAwait(false);
            services.Flow?.Guarded?.Finish(fault: null);
            if (result.Outcome.Erases)
            {
                services.Entities?.Crashes.Pardon(KeyOf(id));
            }

            return result;
        }
        catch (Exception fault)
        {
            span?.Fail(fault);
            if (services.Flow is { IsAbandoned: false, Guarded: { } guarded })
            {
                guarded.Finish(fault);
            }

            throw;
        }
    }

    private async ValueTask<(Outcome Outcome, StoredState After)> HandleAsync(
        string id, StoredState stored, Message message, HandlerServices services, HandlerRecord? copies, DateTimeOffset? now)
    {
        if (IsProcess && services.Cause == HandlerCause.Client && StepSignal.IsName(message.Name))
        {
            throw NoHandler(message.Name);
        }

        if (services.Entities?.Names is { } names)
        {
            names.ThrowIfRefused(this);
            if (stored.Items is { } items && StoredNames.HasUndeclared(Rules, items.Names))
            {
                await names.RequireCollectionsAsync(Rules, id, [.. items.Names]).ConfigureAwait(false);
                await services.Flows.SwitchThread();
            }
        }

        Handler handler = HandlerNamed(message.Name);
        object request;
        WorkingState state;
        using (GuardedRun.OnThisThread(services.Flow?.Guarded))
        {
            request = Decode(handler, message);
            state = stored.Kept is null && services.Entities is { } client && MayMigrate(stored.Bytes)
                ? Migrate(id, stored, client.Crashes)
                : new WorkingState(this, id, stored, isOnlyRead: !IsProcess && Readers?.Include(handler) == true);
        }

        bool exists = !stored.Bytes.IsEmpty;
        var context = new HandlerContext(this, id, now ?? services.Time.GetUtcNow(), exists, state.Value)
        {
            Stored = stored.Bytes,
            Copies = copies,
            Entities = services.Entities,
            Logger = services.Flows.Logger,
            Tenants = services.Tenants,
            Cause = message.Context,
            Source = services.Source,
            Items = stored.Items ?? EntityItems.None,
        };
        context.Process = Process is null ? null : new StepRunner(Process, context, message) { Ends = services.WaitEnds ?? new WaitEnds() };
        Outcome outcome = context.Outcome;
        var run = new HandlerRun(_create!, _needsServices, handler, request, context, services);
        outcome.Reply = new CallReply { Json = await run.InvokeAsync().ConfigureAwait(false) };
        RequireUnedited();

        // The getters and converters of the state are the application's code too.
        using GuardedRun.Section saving = GuardedRun.OnThisThread(services.Flow?.Guarded);
        var after = new StoredState(ByteString.Empty);
        if (outcome.Deleted)
        {
            context.RequireNoChangeAfterDelete();
        }
        else
        {
            EntityItems items = context.FinishCollections();
            bool begins = context.Begins;
            if (outcome.Erases)
            {
                // The stored members that this build does not know may be personal too. Without a state below, the entity stays deleted.
                state = new WorkingState(this, id, after);
                begins |= exists;
                outcome.Deleted = true;
            }

            StoredState? changed = state.Save(context.State, evenIfUnchanged: begins);
            after = (changed ?? state.Before) with { Items = items };
            if (changed is not null)
            {
                outcome.State = after.Bytes;
            }
            else if (!exists)
            {
                // There was nothing to remove.
                outcome.Collections.Clear();
                after = after with { Items = null };
            }
        }

        return outcome.CalculateSize() is var bytes and > MaxOutcomeBytes
            ? throw new EntityException(
                EntityFailure.TooLarge,
                $"The state, items, reply, timers, messages and events of {handler.Name} have {bytes} bytes, and the limit is {MaxOutcomeBytes}.")
            : (outcome, after);
    }

    private static void RequireUnedited()
    {
        if (EditedTypes.OfProcess?.FindObstacle() is { } obstacle)
        {
            throw new EntityException(EntityFailure.NotStorable, obstacle);
        }
    }

    private bool MayMigrate(ByteString stored) => _hasSteps && !stored.IsEmpty && !StateStamp.Of(stored.Span).AsSpan().StartsWith(_stamp);

    /// <summary>A migration is work of its own, because it would crash for every request and reader alike.</summary>
    private WorkingState Migrate(string id, StoredState stored, CrashGuard guard) =>
        guard.Run(Work.MigrationOf(KeyOf(id)), () => new WorkingState(this, id, stored));

    /// <summary>Puts the entity's name into a failure of the work.</summary>
    private T Naming<T>(string id, Func<T> work)
    {
        try
        {
            return work();
        }
        catch (EntityException fault)
        {
            throw About(id, fault);
        }
    }

    private EntityException NoHandler(string message) =>
        new(EntityFailure.UnknownRequest, $"Entity '{Name}' has no handler for {message} in this build. It handles: {string.Join(", ", _byName.Keys.Order(StringComparer.Ordinal))}.");

    private sealed class UnknownState;
}

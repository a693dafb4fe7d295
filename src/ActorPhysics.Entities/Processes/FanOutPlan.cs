using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>Checks the arguments of <c>CallAll</c>, <c>RunAll</c> or <c>Run</c>, and makes their wait.</summary>
internal sealed partial class FanOutPlan
{
    private const int MaxAtOnce = 256;
    private const int MaxItems = 1_000_000;

    // The messages that cancel all running children go into one commit.
    private const int MaxCancellationBytes = EntityRequests.MaxValueBytes;
    private const int BytesBesideIdsAndContext = 200;

    private readonly HandlerContext _context;
    private readonly StepMethod _then;
    private readonly Type _request;
    private readonly FanOutRow _row;

    /// <param name="isSingle">Whether the next step takes one answer.</param>
    public FanOutPlan(HandlerContext context, Delegate then, Delegate? each, int atOnce, bool isSingle = false)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(atOnce, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(atOnce, MaxAtOnce);
        ProcessType type = context.Process!.Type;
        Handler? taker = each is null ? null : type.EachOf(each);
        _context = context;
        _then = taker is null ? type.StepTaking(then, isSingle ? typeof(Answer<,>) : typeof(Answers<,>)) : type.StepTaking(then, parameter: null);
        _request = (taker ?? _then.Answer!).Message.GenericTypeArguments[0];
        _row = new FanOutRow
        {
            Answer = Handler.AnswerName(_request),
            Each = each?.Method.Name ?? "",
            AtOnce = atOnce,
            Context = MessageContexts.Capture(context.Cause),
        };
    }

    /// <summary>Encodes one request. For a child, it has no receiver yet.</summary>
    public static Send Prepare(HandlerContext context, FanOutRow row, object? request)
    {
        if (request is null || Handler.AnswerName(request.GetType()) != row.Answer)
        {
            throw new ArgumentException($"The step waits for {row.Answer}, and a request is {request?.GetType().Name ?? "null"}.", nameof(request));
        }

        Send send = row.HasDestination
            ? context.PrepareCall(row.Destination, request, JsonSerializer.Deserialize(row.Options, OptionsJson.Default.CallOptions)).Send
            : new Send { Message = new Handler(request.GetType()).Encode(request), Subject = HandlerContext.SubjectOf(request) };
        send.Message.Context = null;
        return send;
    }

    public FanOutPlan Calling(string destination, CallOptions? options)
    {
        if (options?.Name is not null)
        {
            throw new ArgumentException("Calls with one name would cancel each other. To cancel them, use CancelOnLeave.", nameof(options));
        }

        if (options?.IdempotencyKey is not null)
        {
            throw new ArgumentException(
                "The other system would take calls with one idempotency key for one call. To give each its own, "
                + "make them with Call, in a handler or in a child.",
                nameof(options));
        }

        _row.Destination = HandlerContext.RequireDestination(destination);
        _row.Options = JsonSerializer.Serialize((options ?? new CallOptions()) with { IsUnordered = true }, OptionsJson.Default.CallOptions);
        return this;
    }

    /// <param name="id">Null to derive the ids.</param>
    public FanOutPlan Running(Type child, string? id = null)
    {
        EntityType type = RequireRegistered(child);
        if (type.Process?.FindStart(TypeShape.NameOf(_request))?.Answer!.Message != _request)
        {
            throw new InvalidOperationException($"To be a child, {child.Name} must be a process with Step Start({_request.Name} request).");
        }

        if (id is not null)
        {
            _context.RequireReach(type, id);
        }

        _row.ChildType = type.Name;
        _row.ChildId = id ?? ChildIds.PrefixOf(_context);
        _row.HasGivenId = id is not null;
        if (id is null && CountBytesOfCancellation(type) * _row.AtOnce > MaxCancellationBytes)
        {
            _row.ChildId = ChildIds.ShortPrefixOf(_context);
        }

        int bytes = CountBytesOfCancellation(type);
        _context.Copies?.ChildClasses[type.Name] = child;
        return bytes * _row.AtOnce <= MaxCancellationBytes
            ? this
            : throw TooLarge($"With ids and request values as long as these, up to {MaxCancellationBytes / bytes} children can run at once.");
    }

    public FanOutWait For(IEnumerable<object?> requests)
    {
        ArgumentNullException.ThrowIfNull(requests);
        List<Send> sends = [];
        int bytes = 0;
        foreach (object? request in requests)
        {
            sends.Add(Prepare(_context, _row, request));
            bytes += sends[^1].Message.Json.Length;
            if (bytes > EntityRequests.MaxValueBytes || sends.Count > EntityRequests.MaxPageRows)
            {
                throw TooLarge(
                    $"A step takes up to {EntityRequests.MaxPageRows} requests of together {EntityRequests.MaxValueBytes} bytes from memory. "
                    + "Keep more in a DurableList.");
            }
        }

        return For(sends.Count, [.. sends]);
    }

    public FanOutWait For(IDurableList requests)
    {
        ArgumentNullException.ThrowIfNull(requests);
        (string name, _, Type item) = ((IDurableCollection)requests).Declaration;
        _row.List = item == _request
            ? name
            : throw new ArgumentException($"The step waits for {_row.Answer}, and '{name}' is a list of {item.Name}.", nameof(requests));
        return For(requests.Count, []);
    }

    private static EntityException TooLarge(string reason) => new(EntityFailure.TooLarge, reason);

    private int CountBytesOfCancellation(EntityType child) =>
        child.KeyOf(_row.HasGivenId ? _row.ChildId : $"{_row.ChildId}:{ulong.MaxValue:x}").Length
        + _context.Type.KeyOf(_context.Id).Length + (_row.Context?.CalculateSize() ?? 0) + BytesBesideIdsAndContext;

    /// <summary>This build has the step, so no retry on another node and no wait for a deployment would help.</summary>
    private EntityType RequireRegistered(Type child)
    {
        try
        {
            return _context.Type.Types.Require(child);
        }
        catch (EntityException unknown) when (unknown.Failure == EntityFailure.UnknownRequest)
        {
            throw new InvalidOperationException($"The child {child.Name} is not registered. Call AddEntity<{child.Name}>.", unknown);
        }
    }

    private FanOutWait For(long count, Send[] requests)
    {
        if (_row.Each.Length == 0 && count > EntityRequests.MaxQuestions)
        {
            throw TooLarge($"{_then.Name} can take up to {EntityRequests.MaxQuestions} answers together, not {count}. Pass a method as 'each'.");
        }

        _row.Count = count <= MaxItems ? (int)count : throw TooLarge($"A step can wait for up to {MaxItems} requests, not {count}.");
        return new FanOutWait(_row, requests, _then);
    }

    [JsonSerializable(typeof(CallOptions))]
    private sealed partial class OptionsJson : JsonSerializerContext;
}

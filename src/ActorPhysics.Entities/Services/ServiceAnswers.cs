using System.Net;
using System.Reflection;
using System.Text;
using System.Text.Json;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Types;
using ActorPhysics.Entities.Upgrade;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>Brings the end of a call from its deliverer through the log to the entity's <see cref="Answer{TRequest, TReply}"/>.</summary>
internal static class ServiceAnswers
{
    /// <summary>A service may escape every character, and the limit counts text as UTF-8.</summary>
    public const int MaxReadBytes = JsonEscapes.EscapeBytes * EntityRequests.MaxValueBytes;

    private const string Remedy = "Keep large data in an object store, and reply with its key.";
    private const int LongestReason = 2000;

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The result for a reply that is at hand as an object.</summary>
    public static DeliveryResult Done<TReply>(TReply reply)
    {
        try
        {
            if (reply is null)
            {
                return DeliveryResult.Delivered;
            }

            ValueCodec codec = ValueCodec.Of(typeof(TReply), JsonRole.Reply);
            return codec.Problem is null
                ? DeliveryResult.Delivered with { Answer = codec.Encode(reply).Memory, MediaType = AnswerBody.StoredMediaType }
                : DeliveryResult.Delivered with { Answer = JsonSerializer.SerializeToUtf8Bytes(reply, ServiceJson.Default.Options) };
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            string remedy = fault is EntityException { Failure: EntityFailure.TooLarge } ? $" {Remedy}" : "";
            return DeliveryResult.Delivered.WithLostReply($"The request was accepted, but the answer cannot be stored: {fault.Message}{remedy}");
        }
    }

    /// <summary>Takes the escapes out of a success that is too large with them. If that does not help, its reply is lost.</summary>
    public static DeliveryResult Fit(DeliveryResult result)
    {
        const int Limit = EntityRequests.MaxValueBytes;
        if (result is not { Outcome: DeliveryOutcome.Delivered, Answer.Length: > Limit } || result.HasLostReply())
        {
            return result;
        }

        ByteString body = UnsafeByteOperations.UnsafeWrap(result.Answer);
        body = AnswerBody.Of(result).Form == BodyForm.Text ? body : JsonEscapes.Compact(body);
        string bound = result.Answer.Length > MaxReadBytes ? "at least " : "";
        return body.Length <= Limit
            ? result with { Answer = body.Memory }
            : result.WithLostReply($"The request was accepted, but the answer has {bound}{body.Length} bytes, and the limit is {Limit}. {Remedy}");
    }

    /// <summary>Reads a success under its destination's own options, which the entity's handler does not know.</summary>
    public static DeliveryResult Translate<TReply>(DeliveryResult result, ServiceJson json)
    {
        result = Fit(result);
        if (result is not { Outcome: DeliveryOutcome.Delivered, Answer.Length: > 0 and <= EntityRequests.MaxValueBytes })
        {
            return result;
        }

        try
        {
            return ReplyIn<TReply>(AnswerBody.Of(result), json, mayBeNull: true, declared: null) is { } reply ? Done(reply) : result;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return DeliveryResult.InDoubt(Unreadable<TReply>(fault)) with { Status = result.Status, Answer = result.Answer };
        }
    }

    /// <param name="last">The result of the call's last attempt.</param>
    public static ServiceAnswer Encode(DeliveryResult last)
    {
        last = Fit(last);
        if (last.Outcome == DeliveryOutcome.Delivered && !last.HasLostReply())
        {
            return AnswerBody.Of(last).ToAnswer();
        }

        string reason = last.Reason[..Math.Min(last.Reason.Length, LongestReason)];
        bool isRefused = last is { Outcome: DeliveryOutcome.Refused, IsInDoubt: false };
        ServiceAnswer failure = isRefused ? new() { Refusal = reason } : new() { Failure = reason };
        failure.Form = BodyForm.Json;
        failure.Error = last.ErrorOrEmpty();
        if (last.Status is not null || !last.Answer.IsEmpty)
        {
            failure.Status = last.Status ?? 0;
            failure.Response = StartOf(last.Answer);
        }

        return failure;
    }

    /// <summary>For an answer that a unit test has made up.</summary>
    public static ServiceAnswer Encode<TRequest, TReply>(Answer<TRequest, TReply> answer)
        where TRequest : IRequest<TReply>
    {
        ServiceAnswer encoded = answer is { From: not null, Failure: null }
            ? new ServiceAnswer { Body = ValueCodec.Of(typeof(TReply), JsonRole.Reply).Encode(answer.Reply) }
            : Encode(answer.Failure is null ? Done(answer.Reply) : FailureOf(answer.Failure));
        encoded.Entity = answer.From ?? "";
        encoded.IsTimedOut = answer.IsTimedOut;
        encoded.Name = answer.Name ?? "";
        encoded.IsCancelled = answer.IsCancelled;
        return encoded;

        DeliveryResult FailureOf(string reason) => (answer.IsInDoubt ? DeliveryResult.InDoubt(reason) : DeliveryResult.Refused(reason)) with
        {
            Status = answer.Status,
            Answer = Encoding.UTF8.GetBytes(answer.Body ?? ""),
        };
    }

    /// <param name="answer">A handler's parameter.</param>
    /// <param name="read">The type of one of its answers; null for its own type.</param>
    public static Func<Message, object> ReaderFor(ParameterInfo answer, Type? read = null)
    {
        NullabilityInfo reply = new NullabilityInfoContext().Create(answer).GenericTypeArguments[1];
        string method = (read ?? answer.ParameterType).GetGenericTypeDefinition() switch
        {
            var kind when kind == typeof(Answers<,>) => nameof(DecodeAll),
            var kind when kind == typeof(LateAnswer<,>) => nameof(DecodeLate),
            _ => nameof(Decode),
        };
        Func<Message, bool, NullabilityInfo?, object> decode = typeof(ServiceAnswers).GetMethod(method)!
            .MakeGenericMethod(answer.ParameterType.GenericTypeArguments)
            .CreateDelegate<Func<Message, bool, NullabilityInfo?, object>>();
        return message => decode(message, reply.ReadState == NullabilityState.Nullable, reply);
    }

    /// <inheritdoc cref="Decode"/>
    public static LateAnswer<TRequest, TReply> DecodeLate<TRequest, TReply>(Message message, bool mayBeNull, NullabilityInfo? declared)
        where TRequest : IRequest<TReply> => new(Decode<TRequest, TReply>(message, mayBeNull, declared));

    /// <inheritdoc cref="Decode"/>
    public static Answers<TRequest, TReply> DecodeAll<TRequest, TReply>(Message message, bool mayBeNull, NullabilityInfo? declared)
        where TRequest : IRequest<TReply> => new(message.Parts.Select(part => Decode<TRequest, TReply>(part, mayBeNull, declared)));

    /// <exception cref="EntityException">This build cannot read the request. A reply that it cannot read is an answer in doubt.</exception>
    public static Answer<TRequest, TReply> Decode<TRequest, TReply>(Message message, bool mayBeNull, NullabilityInfo? declared = null)
        where TRequest : IRequest<TReply>
    {
        var answer = new Answer<TRequest, TReply>((TRequest)ServiceRequests.Read(typeof(TRequest), message.Json.Memory), Reply: default);
        ServiceAnswer stored = message.Answer ?? new ServiceAnswer { Failure = "The call has no answer yet." };
        answer = answer with
        {
            Name = StepTags.IsGivenName(stored.Name) ? stored.Name : null,
            From = stored.Entity.Length > 0 ? stored.Entity : null,
            Error = stored.Error.Length > 0 ? stored.Error : null,
            IsCancelled = stored.IsCancelled,
            IsTimedOut = stored.IsTimedOut,
        };
        if (answer.From is not null)
        {
            return FromEntity(answer, stored);
        }

        stored = PackedAnswers.Unpack(stored);
        int? status = stored.Status == 0 ? null : stored.Status;
        if (!stored.HasBody)
        {
            return answer with
            {
                Failure = stored.HasRefusal ? stored.Refusal : stored.Failure,
                IsInDoubt = !stored.HasRefusal,
                Status = status,
                Body = stored.HasResponse ? stored.Response : null,
            };
        }

        var body = new AnswerBody(stored.Body.Memory, status, stored.Form);
        try
        {
            return answer with { Reply = ReplyIn<TReply>(body, ServiceJson.Default, mayBeNull, declared) };
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return answer with { Failure = Unreadable<TReply>(fault), IsInDoubt = true, Status = body.Status, Body = StartOf(body.Bytes) };
        }
    }

    private static Answer<TRequest, TReply> FromEntity<TRequest, TReply>(Answer<TRequest, TReply> answer, ServiceAnswer stored)
        where TRequest : IRequest<TReply>
    {
        try
        {
            return stored.HasBody
                ? answer with { Reply = (TReply?)ValueCodec.Of(typeof(TReply), JsonRole.Reply).Decode(stored.Body.Span) }
                : answer with { Failure = stored.HasRefusal ? stored.Refusal : stored.Failure, IsInDoubt = !stored.HasRefusal };
        }
        catch (EntityException unreadable)
        {
            return answer with { Failure = $"The request took effect. {unreadable.Message}", IsInDoubt = true };
        }
    }

    private static TReply? ReplyIn<TReply>(AnswerBody body, ServiceJson json, bool mayBeNull, NullabilityInfo? declared)
    {
        ReadOnlySpan<byte> bytes = body.Bytes.Span;
        if (bytes.IsEmpty)
        {
            bool saysNull = body.Status is null || (body.Status == (int)HttpStatusCode.NoContent && default(TReply) is null);
            return saysNull || mayBeNull || json.NeedsNoData(typeof(TReply))
                ? default
                : throw new JsonException("It is empty. If that is a success, make the reply nullable in the handler's Answer.");
        }

        object? reply = body.Form switch
        {
            BodyForm.Stored => ServiceRequests.Read(typeof(TReply), body.Bytes),
            BodyForm.Text when typeof(TReply) == typeof(string) && bytes[0] != '"' => StrictUtf8.GetString(bytes),
            _ => json.ReadWhole(bytes, typeof(TReply), declared),
        };
        return reply is not null || mayBeNull || body.Status is null ? (TReply?)reply : throw new JsonException("It is null.");
    }

    private static string Unreadable<TReply>(Exception fault) =>
        $"The request was accepted, but the answer is no JSON of {TypeShape.NameOf(typeof(TReply))}: {fault.Message}";

    private static string StartOf(ReadOnlyMemory<byte> body) =>
        Encoding.UTF8.GetString(body.Span[..Math.Min(body.Length, HttpAnswers.MaxErrorBytes)]);
}

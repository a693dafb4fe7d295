using System.Globalization;
using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Serialization.Json;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>Makes the attempts of a <see cref="HttpService{TRequest}"/>. Thread-safe.</summary>
internal sealed class HttpServiceRoute<TRequest, TReply>(HttpService<TRequest> service)
{
    private readonly ServiceJson? _json = service.Json is { } options ? new ServiceJson(options) : null;
    private readonly HashSet<int> _finalStatuses = FinalStatusesOf(service);

    private bool HasBody => service.Method != HttpMethod.Get && service.Method != HttpMethod.Head && service.Method != HttpMethod.Delete;

    public async Task<DeliveryResult> DeliverAsync(TRequest call, EffectDelivery delivery, CancellationToken cancellation)
    {
        FormattableString? template = service.Path?.Invoke(call);
        if (!TryFormatPath(template, out string path))
        {
            // Every attempt, under any leader, meets the same value.
            return DeliveryResult.Refused("A value in the path is empty, '.' or '..', and would lead to another address.");
        }

        if (template is not null && template.GetArguments().Any(HasHalfPair))
        {
            // Release 0.5.0 may have sent it with U+FFFD.
            string reason = $"A value of {typeof(TRequest).Name} in the path '{template.Format}' has half a surrogate pair, which no URL can hold.";
            return delivery.IsUnderFirstLeader ? DeliveryResult.Refused(reason) : DeliveryResult.InDoubt(reason);
        }

        HttpClient client = service.Client();
        using var request = new HttpRequestMessage(service.Method, service.Address ?? AddressOf(client.BaseAddress, path));
        if (HasBody)
        {
            request.Content = HttpEffectDeliverer.JsonOf(BodyOf(call, delivery.Effect.Payload));
        }

        service.Configure?.Invoke(call, delivery.Key, request);
        delivery = delivery with { FinalStatuses = _finalStatuses };
        DeliveryResult result = await HttpEffectDeliverer.SendAsync(client, request, delivery, cancellation).ConfigureAwait(false);
        return result.Outcome != DeliveryOutcome.Delivered ? result.WithError(ErrorIn(result.Answer.Span))
            : _json is null ? result
            : ServiceAnswers.Translate<TReply>(result, _json);
    }

    private static HashSet<int> FinalStatusesOf(HttpService<TRequest> service)
    {
        ArgumentNullException.ThrowIfNull(service.FinalStatuses);
        if (service.FinalStatuses.Any(status => status is < 400 or > 599))
        {
            string given = string.Join(", ", service.FinalStatuses);
            throw new ArgumentException($"The final statuses of {typeof(TRequest).Name} must be from 400 to 599, and are {given}.", nameof(service));
        }

        return [.. service.FinalStatuses];
    }

    /// <summary>The rules for URIs would drop a part of the base address if the slash is missing there, or begins the path.</summary>
    private static Uri AddressOf(Uri? root, string path) =>
        Uri.TryCreate(path, UriKind.Absolute, out Uri? whole) && whole.Scheme is "http" or "https" ? whole
        : root is null ? throw new InvalidOperationException("The HttpClient has no BaseAddress, and the service's Path is no whole address.")
        : path is "" or ['?', ..] ? new Uri(root, path)
        : new Uri($"{root.GetLeftPart(UriPartial.Path).TrimEnd('/')}/{path.TrimStart('/')}");

    private static bool HasHalfPair(object? value) => ScalarConverters.NeedsExtension(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "");

    private static bool TryFormatPath(FormattableString? template, out string path)
    {
        path = template?.ToString(new Escaper()) ?? "";

        // No escape protects these from being resolved as a step through the folders.
        return !SegmentsOf(path).Zip(SegmentsOf(template?.Format ?? "")).Any(each => each.First is "" or "." or ".." && each.First != each.Second);

        static string[] SegmentsOf(string text) => text.Split('?')[0].Split('/');
    }

    /// <param name="ordinary">The body that was fixed by <c>Call</c>.</param>
    private ReadOnlyMemory<byte> BodyOf(TRequest call, ReadOnlyMemory<byte> ordinary)
    {
        if (_json is null)
        {
            return ordinary;
        }

        // A call that release 0.5.0 has queued keeps its U+FFFD, since the service may have seen that under the key.
        ByteString own = UnsafeByteOperations.UnsafeWrap(JsonSerializer.SerializeToUtf8Bytes(call, _json.Options));
        return (JsonEscapes.HasReplacement(own.Span) && HalfPairs.MayBeIn(ordinary) ? _json.HalfPairs.Restore(own, call) : own).Memory;
    }

    private string? ErrorIn(ReadOnlySpan<byte> body) =>
        service.ErrorType is { } type && _json?.TryRead(body, type) is { } error
            ? JsonSerializer.Serialize(error, type, ServiceJson.Default.Options)
            : null;

    private sealed class Escaper : IFormatProvider, ICustomFormatter
    {
        public object? GetFormat(Type? formatType) => formatType == typeof(ICustomFormatter) ? this : null;

        public string Format(string? format, object? arg, IFormatProvider? formatProvider) => Uri.EscapeDataString(arg switch
        {
            bool flag => flag ? "true" : "false",
            DateTimeOffset or DateTime or DateOnly => ((IFormattable)arg).ToString(format ?? "O", CultureInfo.InvariantCulture),
            IFormattable value => value.ToString(format, CultureInfo.InvariantCulture),
            _ => arg?.ToString() ?? "",
        });
    }
}

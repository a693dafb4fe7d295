using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Services;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class ServiceJsonTests
{
    [Theory]
    [InlineData("""{"payment_id":"p","cents":5}""", "paymentId")]
    [InlineData("""{"paymentId":"p"}""", "$.cents")]
    [InlineData("""{"paymentId":null,"cents":5}""", "paymentId")]
    [InlineData("""{"paymentId":"p","cents":5,"decline_code":"stolen"}""", "decline_code")]
    [InlineData("""{"paymentId":"p","cents":5,"cents":0}""", "cents")]
    [InlineData("""{"paymentId":"p","cents":5,"day":9}""", "$.day")]
    [InlineData("""{"paymentId":"p","cents":5,"parts":[{"paymentId":"q"}]}""", "$.parts[].cents")]
    [InlineData("""{"paymentId":"p","cents":-1}""", "negative")]
    [InlineData("null", "null")]
    [InlineData("", "empty")]
    [InlineData("<html>", "'<'")]
    public void A_reply_that_cannot_be_read_whole_is_in_doubt_with_its_status_and_body(string body, string named)
    {
        Answer<Ask<Paid>, Paid> answer = Read<Paid>(body, status: 201);

        Assert.Equal((true, 201, body, null), (answer.IsInDoubt, answer.Status, answer.Body, answer.Reply));
        Assert.Contains(named, answer.Failure, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"error":"declined"}""")]
    [InlineData("""{"errors":[],"rejected":true}""")]
    [InlineData("""{"isDeclined":false,"codes":[51]}""")]
    public void No_default_stands_in_for_what_the_service_said(string body) => Assert.True(Read<Guarded>(body).IsInDoubt);

    [Theory]
    [InlineData("""{"id":"a","count":1}""", true)]
    [InlineData("""{"id":"a","cents":5}""", true)]
    [InlineData("""{"id":"a","cents":5,"count":1,"more":1}""", false)]
    public void A_struct_needs_the_parameters_of_its_constructor(string body, bool isInDoubt) => Assert.Equal(isInDoubt, Read<Slip>(body).IsInDoubt);

    [Theory]
    [InlineData("""{"errors":[],"state":"declined"}""", true)]
    [InlineData("""{"status":"ok","faults":["stolen"]}""", true)]
    [InlineData("""{"status":"ok"}""", false)]
    [InlineData("""{"status":"ok","errors":[],"more":1}""", true)]
    [InlineData("""{"status":"ok","currency":"USD","errors":[],"more":1}""", false)]
    [InlineData("""{"status":"ok","currency":"USD","meta":{},"links":[],"next":null}""", false)]
    [InlineData("""{"status":"ok","currency":"USD","meta":{"fault":"stolen"}}""", true)]
    [InlineData("""{"status":"ok","errors":[],"meta":{}}""", true)]
    public void An_initial_value_is_no_default_beside_an_unknown_member(string body, bool isInDoubt) =>
        Assert.Equal(isInDoubt, Read<Initialized>(body).IsInDoubt);

    [Theory]
    [InlineData("""{"id":"p","error":"declined"}""", true)]
    [InlineData("""{"id":"p"}""", false)]
    [InlineData("""{"id":"p","ok":false,"error":"declined"}""", false)]
    public void No_kind_of_default_turns_a_decline_into_a_payment(string body, bool isInDoubt)
    {
        Assert.Equal(isInDoubt, Read<Hopeful>(body).IsInDoubt);
        Assert.Equal(isInDoubt, Read<HopefulNullable>(body).IsInDoubt);
        Assert.Equal(isInDoubt, Read<HopefulRecord>(body).IsInDoubt);
    }

    [Theory]
    [InlineData("""{"day":"9"}""", "$.day")]
    [InlineData("""{"day":"monday, tuesday"}""", "$.day")]
    [InlineData("""{"ids":[]}""", "$.day")]
    [InlineData("""{"day":"monday","converted":"9"}""", "$.converted")]
    [InlineData("""{"day":"monday","hours":{"9":1}}""", "$.hours")]
    [InlineData("""{"day":"monday","ids":["a",null]}""", "$.ids[]")]
    [InlineData("""{"day":"monday","groups":{"a":[null]}}""", "$.groups[][]")]
    public void A_value_that_the_member_cannot_hold_is_in_doubt(string body, string named) =>
        Assert.Contains(named, Read<Schedule>(body).Failure, StringComparison.Ordinal);

    [Fact]
    public void Flags_combine_and_nullable_items_may_be_null()
    {
        Schedule reply = Read<Schedule>("""{"day":"1","share":"read, write","notes":[null]}""").Reply!;

        Assert.Equal((DayOfWeek.Monday, FileShare.ReadWrite, null), (reply.Day, reply.Share, reply.Notes.Single()));
        Assert.Null(Read<Schedule>("""{"day":"sunday"}""").Failure);
    }

    [Fact]
    public void The_handler_says_whether_the_items_of_a_reply_may_be_null()
    {
        Message message = MessageOf<string[]>(ServiceAnswers.Encode(DeliveryResult.Delivered with { Answer = "[null]"u8.ToArray(), Status = 200 }));
        bool IsInDoubt(Delegate handler) =>
            ((Answer<Ask<string[]>, string[]>)ServiceAnswers.ReaderFor(handler.Method.GetParameters()[0])(message)).IsInDoubt;

        Assert.True(IsInDoubt((Answer<Ask<string[]>, string[]> answer) => answer));
        Assert.False(IsInDoubt((Answer<Ask<string?[]>, string?[]> answer) => answer));
    }

    [Fact]
    public void A_request_that_cannot_be_written_is_called_a_request() => Assert.StartsWith(
        "The request ", Assert.Throws<EntityException>(() => ServiceRequests.ToMessage("m", new Charge(new('x', 300_000)))).Message);

    [Fact]
    public void Members_without_a_public_setter_are_read()
    {
        Guarded reply = Read<Guarded>("""{"isDeclined":true,"errors":["stolen"],"codes":[]}""").Reply!;

        Assert.Equal((true, "stolen"), (reply.IsDeclined, reply.Errors.Single()));
    }

    [Fact]
    public void What_is_optional_may_be_missing_and_what_is_unknown_is_ignored()
    {
        Assert.Equal(new Paid("p", 5, null), Read<Paid>("\uFEFF" + """{"PaymentId":"p","cents":"5","more":1}""").Reply);
        Assert.Null(Read<Guarded>("""{"errors":[]}""").Failure);
        Assert.Null(Read<Paid>("", status: 204).Failure);
        Assert.True(Read<bool>("", status: 204).IsInDoubt);
        Assert.Equal(new Declined("51"), Read<Decision>("""{"code":"51","$type":"no"}""").Reply);
        Assert.Equal(1, Read<JsonElement>("""{"a":1}""").Reply.GetProperty("a").GetInt32());
    }

    [Fact]
    public void A_handler_can_declare_that_it_expects_no_reply()
    {
        Delegate handler = (Answer<Ask<Paid?>, Paid?> answer) => answer;
        Message message = MessageOf<Paid>(ServiceAnswers.Encode(DeliveryResult.Delivered with { Status = 200 }));

        Assert.Null(((Answer<Ask<Paid?>, Paid?>)ServiceAnswers.ReaderFor(handler.Method.GetParameters()[0])(message)).Failure);
    }

    [Fact]
    public void The_reply_of_a_function_keeps_its_private_data() =>
        Assert.Equal([51], Decode<Guarded>(ServiceAnswers.Encode(ServiceAnswers.Done(new Guarded().With(51)))).Reply!.Codes);

    [Fact]
    public void Answers_pass_between_this_build_and_the_last_release()
    {
        Assert.Equal(5, Decode<int>(new ServiceAnswer { Body = ByteString.CopyFromUtf8("5") }).Reply);
        Assert.Equal(new(new Ask<int>(), 0, "no"), Decode<int>(new ServiceAnswer { Refusal = "no" }));
        Assert.Equal(5, JsonSerializer.Deserialize<int>(ServiceAnswers.Encode(ServiceAnswers.Done(5)).Body.Span));
    }

    [Fact]
    public void A_request_is_ordinary_json_for_others_and_whole_for_us()
    {
        Message message = ServiceRequests.ToMessage("m", new Guarded { Errors = { "e" } }.With(51));

        Assert.Equal("""{"isDeclined":false,"errors":["e"],"codes":[51]}""", (message.Answer?.Body ?? message.Json).ToStringUtf8());
        Assert.Equal([51], ((Guarded)ServiceRequests.Read(typeof(Guarded), message.Json.Memory)).Codes);
    }

    [Fact]
    public void A_request_may_hold_null_but_may_not_lose_a_member()
    {
        Assert.Equal(new Charge(null!), ServiceRequests.Read(typeof(Charge), ServiceRequests.ToMessage("m", new Charge(null!)).Json.Memory));
        Assert.Throws<EntityException>(() => ServiceRequests.Read(typeof(Charge), """{"card":"visa","cents":5}"""u8.ToArray()));
    }

    private static Answer<Ask<T>, T> Read<T>(string body, int status = 200) =>
        Decode<T>(ServiceAnswers.Encode(DeliveryResult.Delivered with { Answer = Encoding.UTF8.GetBytes(body), Status = status }));

    private static Answer<Ask<T>, T> Decode<T>(ServiceAnswer answer) => ServiceAnswers.Decode<Ask<T>, T>(MessageOf<T>(answer), mayBeNull: false);

    private static Message MessageOf<T>(ServiceAnswer answer) => new(ServiceRequests.ToMessage("m", new Ask<T>())) { Answer = answer };

    public sealed record Ask<T> : IRequest<T>;

    public sealed record Paid(string PaymentId, long Cents, string? DeclineCode, DayOfWeek Day = default, Paid[]? Parts = null)
    {
        public long Cents { get; } = Cents >= 0 ? Cents : throw new ArgumentException("negative", nameof(Cents));
    }

    [JsonDerivedType(typeof(Declined), "no")]
    public abstract record Decision;

    public sealed record Declined(string Code) : Decision;

    public readonly record struct Slip(string Id, long Cents, int Count = 1, long Fee = 0);

    public sealed class Initialized
    {
        public string Status { get; set; } = "";
        public string Currency { get; set; } = "EUR";
        public List<string> Errors { get; } = [];
    }

    public sealed class Hopeful
    {
        public string Id { get; set; } = "";
        public bool Ok { get; set; } = true;
    }

    public sealed class HopefulNullable
    {
        public string Id { get; set; } = "";
        public bool? Ok { get; set; } = true;
    }

    public sealed record HopefulRecord(string Id, bool Ok = true);

    public sealed class Schedule
    {
        public DayOfWeek Day { get; set; }
        public FileShare Share { get; set; }
        public DateTimeKind Kind { get; set; }
        public List<string> Ids { get; } = [];
        public List<string?> Notes { get; } = [];
        public Dictionary<string, string[]> Groups { get; } = [];
        public Dictionary<DayOfWeek, int> Hours { get; } = [];

        [JsonConverter(typeof(JsonStringEnumConverter))]
        public DayOfWeek? Converted { get; set; }
    }

    public sealed class Guarded
    {
        private readonly List<int> _hidden = [];

        public bool IsDeclined { get; private set; }
        public List<string> Errors { get; } = [];
        public IReadOnlyList<int> Codes => _hidden;

        public Guarded With(int code)
        {
            _hidden.Add(code);
            return this;
        }
    }
}
